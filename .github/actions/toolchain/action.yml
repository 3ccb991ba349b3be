name: toolchain
description: Installs micromamba, and the pinned GCC 16, CMake 4.4 and Node.js 26
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
        init-shell: none
    - run: sudo install "$RUNNER_TEMP/bin/micromamba" /usr/local/bin && sudo tools/toolchain install
      shell: bash

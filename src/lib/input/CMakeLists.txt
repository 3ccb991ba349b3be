ppn_core(input SOURCES address.c certificate.c file_name.c invite.c name.c port.c redact.c secret.c setting.c size.c ssh_key.c stick.c text.c
    LINK ppn_base PkgConfig::SODIUM)

# A separate library, because the daemon links no YAML parser.
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
ppn_core(input_user_data SOURCES user_data.c yaml_error.c LINK ppn_input PkgConfig::YAML)

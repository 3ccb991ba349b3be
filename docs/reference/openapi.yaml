openapi: 3.0.3
info:
  title: PPN node
  version: "1"
  license: { name: ISC, url: https://spdx.org/licenses/ISC.html }
  description: |
    This API provides the operations of `ppn` as HTTP and JSON on the node's UNIX socket:

        curl --unix-socket /run/ppn/ppn.sock http://localhost/v1/nodes

    The Host header must be "localhost" or "ppn". Requests with an Origin, Referer or Sec-Fetch-Site header are refused,
    so that a browser cannot be tricked into calling the API.

    A device of the pool can call the routes that its permission allows at pool.ppn (see manual/automation.md):

        curl -H 'PPN-Client: curl' http://pool.ppn/v1/nodes

    Over plain HTTP, a request with an Origin header counts as a browser's, and may be refused with status 426.

    Request bodies are validated strictly: an unknown field causes an error that names the field. Within a schema
    version, fields and the values of an enum may be added, but are never renamed or removed.

    Streams are newline-delimited JSON (application/x-ndjson), flushed after each line. A stream always starts with
    status 200, and the outcome is in its last line, which is {"vm":...}, {"image":...} or {"error":{"code","message"}}.

    x-from specifies who may call a route. A "local" route accepts requests only from this socket. A "members" route
    also accepts requests that another node forwards on behalf of a user.

    A node, or member, is a machine in the pool. "This node" is the node that handles the request. Some routes and
    fields use different terms from the manual: `copy` (replica), `takeover` (failover), `keepers` (voters), `in-step`
    (in sync), `paper` (recovery phrase), `place` (backup destination), `proof` (restore test), `put-back` (restore
    files), `holder` (the replica's machine) and `rights` (permissions).
servers:
  - { url: "http://localhost", description: "On a machine of the pool, through /run/ppn/ppn.sock" }
  - { url: "http://pool.ppn", description: On a device }
  - { url: "https://pool.ppn", description: On a device that trusts the pool's root certificate }
security:
  - {}
  - device: []
paths:
  /v1/status:
    get:
      operationId: status
      x-from: local
      summary: Returns the status of this node
      responses:
        "200":
          description: The node's status
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Status' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes:
    get:
      operationId: nodes
      x-from: local
      summary: Lists all nodes
      responses:
        "200":
          description: The pool's members, including this node
          content:
            application/json:
              schema: { type: object, required: [schema, nodes], properties: { schema: { type: integer, enum: [1] }, nodes: { type: array, items: { $ref: '#/components/schemas/Node' } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/path:
    parameters:
      - { $ref: '#/components/parameters/who' }
    get:
      operationId: node_path
      x-from: local
      summary: Returns the network path to a node
      responses:
        "200":
          description: The path, and the reason it was chosen
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Path' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/revoke:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: node_revoke
      x-from: local
      summary: Removes a member permanently (needs the admin key)
      requestBody:
        content:
          application/json:
            schema: { type: object, properties: { reason: { type: string, maxLength: 160 }, dry_run: { type: boolean, description: Only check whether this node's admin key is allowed to remove the member } } }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Signed' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/rights:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: node_rights
      x-from: local
      summary: Sets a member's permissions (needs the admin key)
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [rights], properties: { rights: { $ref: '#/components/schemas/Rights' } } }
      responses:
        "200":
          description: The permissions have been set
          content:
            application/json:
              schema: { type: object, required: [schema, node], properties: { schema: { type: integer, enum: [1] }, node: { $ref: '#/components/schemas/Member' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/drain:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: node_drain
      summary: Starts a task on this node that cordons the given node and moves its VMs elsewhere
      description: |
        The VMs are moved one at a time, starting with the VM that has the most memory. The result contains the arrays
        "moved" (id, name, to) and "left" (id, name, why). The task fails with `refused` if any VM is left behind. To
        preview the plan, request a dry run of each VM's move. Requires the `operate` permission.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                allow_restart: { type: boolean, description: Allow any guest to be restarted if it cannot be moved live }
                allow_rented: { type: boolean, description: Allow any VM to move to a rented machine }
                rented_vms: { type: array, items: { type: string }, description: IDs of the VMs that may move to a rented machine }
                allow_usb_loss: { type: boolean, description: Allow any VM to leave its USB devices behind }
                usb_loss_vms: { type: array, items: { type: string }, description: IDs of the VMs that may leave their USB devices behind }
                restart_vms: { type: array, items: { type: string }, description: IDs of the VMs that may be restarted }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/reboot:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: node_reboot
      summary: Starts a task on this node that moves the given node's VMs elsewhere, reboots it and moves them back
      description: |
        Running VMs are moved if a live move is possible, but never to a rented machine. If a VM cannot be moved and may
        not be shut down, the node is not rebooted, the other VMs are moved back, and the task fails with `refused`. The
        result is the same as for a drain, plus "away" (id, name, why), which lists the VMs that were not moved back.
        Requires the `operate` permission.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                allow_shutdown: { type: boolean, description: Allow any VM that is not moved to be shut down }
                shutdown_vms: { type: array, items: { type: string }, description: IDs of the VMs that may be shut down }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/host/reboot:
    post:
      operationId: host_reboot
      x-from: members
      summary: Reboots this machine if `boot_id` matches its current boot (a step of the node_reboot task)
      description: Another member may call this route only if it has the `operate` permission and is not rented.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                boot_id: { type: string, description: "If omitted, the machine only checks that it could reboot" }
                allow_shutdown: { type: boolean }
                shutdown_vms: { type: array, items: { type: string } }
      responses:
        "200":
          description: The machine's current state
          content:
            application/json:
              schema: { type: object, required: [schema, boot_id, cordoned], properties: { schema: { type: integer, enum: [1] }, boot_id: { type: string }, cordoned: { type: boolean } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/upgrade:
    get:
      operationId: upgrade
      x-from: local
      summary: Returns the approved PPN OS release and the upgrade progress of each PPN OS machine
      responses:
        "200":
          description: The current state, as known to this node
          content:
            application/json:
              schema:
                type: object
                required: [schema, nodes]
                properties:
                  schema: { type: integer, enum: [1] }
                  approved: { type: object, required: [release], properties: { release: { type: string, description: The first 48 digits of the release's SHA-256 }, unix_ms: { type: integer } } }
                  feed:
                    type: object
                    description: Present only while the pool follows a release feed
                    required: [url, key, state, checking]
                    properties:
                      url: { type: string }
                      key: { type: string, description: "The feed's current key, after applying all announced key changes" }
                      state: { type: string, description: "none (no valid feed), unused (no machine runs PPN OS), current, downloading, ready, withdrawn or approved" }
                      checking: { type: boolean, description: "A check has been requested, but has not yet evaluated the feed" }
                      node: { type: string, description: The node that ran the last check }
                      checked_unix_ms: { type: integer }
                      downloaded_bytes: { type: integer, description: "Progress during a download, updated in steps of 4%" }
                      heard_unix_ms: { type: integer, description: When a valid feed was last received }
                      sequence: { type: integer }
                      expires_unix_ms: { type: integer }
                      error: { type: object, description: The error from the last check. The codes are listed in releases.md, required: [code, message], properties: { code: { type: string }, message: { type: string } } }
                      release:
                        type: object
                        required: [sha256, version, bytes, notes]
                        properties:
                          sha256: { type: string }
                          version: { type: string }
                          bytes: { type: integer }
                          built_unix_ms: { type: integer }
                          packages_unix_ms: { type: integer }
                          notes: { type: string }
                          compared_with: { type: string, description: A machine that needs this release. This field and `changes` are absent if the packages of all such machines are unknown }
                          changes: { type: array, items: { type: object, required: [name], properties: { name: { type: string }, from: { type: string }, to: { type: string } } } }
                  stopped: { type: object, description: The failure that stopped the release from being installed on further machines, required: [node, cause], properties: { node: { type: string }, cause: { type: string } } }
                  nodes:
                    type: array
                    items:
                      type: object
                      required: [name, release, packages_unix_ms, state, text]
                      properties:
                        name: { type: string }
                        release: { type: string, description: The first 16 digits of the SHA-256 of the release that the machine is running }
                        packages_unix_ms: { type: integer }
                        state: { type: string, description: "none, fetching, unapproved (on a sealed machine), writing, waiting, draining, rebooting, trial, returning, current, newer, problem, failed, stopped or unknown" }
                        text: { type: string }
                        cause_code: { type: string }
                        next: { $ref: '#/components/schemas/Step' }
                        other: { $ref: '#/components/schemas/Step' }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: release_approve
      x-from: local
      summary: Approves a PPN OS release, reapproves it after a rollback, or withdraws the approval (needs the admin key)
      description: If the caller has authority (see /v1/sealing), a withdrawal or an approval with the full SHA-256 also applies to sealed machines.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                release: { type: string, description: "The release's SHA-256, in full or as the first 48 digits" }
                withdraw: { type: boolean }
                offered: { type: boolean, description: Fail with 409 unless the feed currently offers a release with this full SHA-256 }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Signed' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/upgrade/feed:
    post:
      operationId: feed_follow
      x-from: local
      summary: Follows a release feed and requests a check (a new address or key needs the admin key)
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [url, key]
              properties:
                url: { type: string, description: "The base URL, to which PPN appends /feed.txt" }
                key: { type: string, description: "A minisign public key, or the contents of its key file" }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Signed' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: feed_unfollow
      x-from: local
      summary: Stops following the release feed
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/upgrade/check:
    post:
      operationId: feed_check
      x-from: local
      summary: Requests a check of the release feed. The result appears in GET /v1/upgrade
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/upgrade/release:
    put:
      operationId: release_put
      x-from: local
      summary: Uploads a PPN OS release for use once approved, replacing the previous upload. The release must be at most 2 GiB, and its parts must match its manifest
      requestBody:
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200":
          description: Stored
          content:
            application/json:
              schema: { type: object, required: [schema, sha256], properties: { schema: { type: integer, enum: [1] }, sha256: { type: string }, version: { type: string }, built_unix_ms: { type: integer }, packages_unix_ms: { type: integer } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/host/upgrade:
    get:
      operationId: host_upgrade
      x-from: members
      summary: Reports this machine's upgrade state to other members (see src/services/upgrade/core/upgrade.h)
      parameters:
        - { name: wake, in: query, schema: { type: string }, description: "Indicates that the caller has work to do, so this node should also query the other members" }
      responses:
        "200":
          description: The machine's stored upgrade state
          content:
            application/json:
              schema:
                type: object
                required: [schema, record]
                properties:
                  schema: { type: integer, enum: [1] }
                  record: { $ref: '#/components/schemas/UpgradeRecord' }
                  state: { type: string }
                  text: { type: string }
                  approval: { type: integer }
                  file_bytes: { type: integer }
                  cause_code: { type: string }
                  next: { $ref: '#/components/schemas/Step' }
                  other: { $ref: '#/components/schemas/Step' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/report:
    get:
      operationId: report
      x-from: local
      summary: Returns the bug report that `ppn report` writes. Collecting it can take a minute
      responses:
        "200":
          description: "A report without keys, passwords or guest data, in which names and addresses are replaced by aliases. It is meant for human readers, so its fields may change"
          content:
            application/json:
              schema:
                type: object
                required: [schema, ppn_version, created_unix_ms, status, problems, vms, machines]
                properties:
                  schema: { type: integer, enum: [1] }
                  ppn_version: { type: string }
                  created_unix_ms: { type: integer }
                  status: { type: object, additionalProperties: true, description: Some fields of this node's status }
                  problems: { type: array, items: { type: object, additionalProperties: true } }
                  selftest: { type: object, additionalProperties: true, description: "The last self-test that this node ran, if any" }
                  vms: { type: array, items: { type: object, additionalProperties: true }, description: Some fields of each VM }
                  machines: { type: array, items: { type: object, additionalProperties: true }, description: "Some fields of each node, with its `hardware`, `problems` and `log`. `missing` says why any of these could not be read" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/journal:
    parameters:
      - { $ref: '#/components/parameters/who' }
    get:
      operationId: node_journal
      x-from: members
      summary: Returns the latest ppn-node log lines from a machine. To query another machine, this node must have `operate` and not be rented
      parameters:
        - { name: lines, in: query, schema: { type: integer, minimum: 1, maximum: 5000, default: 200 } }
      responses:
        "200":
          description: Up to 1 MiB of log lines, oldest first
          content:
            application/json:
              schema: { type: object, required: [schema, lines], properties: { schema: { type: integer, enum: [1] }, lines: { type: array, items: { type: string } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/checks:
    parameters:
      - { $ref: '#/components/parameters/who' }
    get:
      operationId: node_checks
      x-from: members
      summary: Returns the results of `ppn doctor` for a machine. To query another machine, this node must have `operate` and not be rented
      responses:
        "200":
          description: The machine's problems, and the checks that passed
          content:
            application/json:
              schema: { type: object, required: [schema, findings], properties: { schema: { type: integer, enum: [1] }, findings: { type: array, items: { $ref: '#/components/schemas/Finding' } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/hardware:
    parameters:
      - { $ref: '#/components/parameters/who' }
    get:
      operationId: node_hardware
      x-from: members
      summary: Returns the results of `ppn doctor --hardware` for a machine. To query another machine, this node must have `operate` and not be rented
      responses:
        "200":
          description: A report without serial numbers, addresses, host names or keys
          content:
            application/json:
              schema:
                type: object
                required: [schema, hardware, findings]
                properties:
                  schema: { type: integer, enum: [1] }
                  hardware: { $ref: '#/components/schemas/Hardware' }
                  findings: { type: array, items: { $ref: '#/components/schemas/Finding' } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/selftest:
    get:
      operationId: selftest_result
      summary: Returns the result of the last self-test that this node ran
      responses:
        "200":
          description: If this node has not run a self-test, `selftest` is omitted
          content:
            application/json:
              schema:
                type: object
                required: [schema]
                properties:
                  schema: { type: integer, enum: [1] }
                  selftest: { $ref: '#/components/schemas/Selftest' }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: selftest
      summary: Starts a self-test, a task that tests the pool with disposable VMs
      description: |
        If a self-test is already running on this node, its task is returned. The task fails if a step fails, or if no
        machine could run a VM. Its result contains "selftest" whether it passes or fails, unless it was refused because
        another node is running a self-test. See selftest.md.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/selftest/machine:
    get:
      operationId: selftest_machine
      x-from: members
      summary: Used by the self-test to ask what a node supports
      parameters:
        - { name: node, in: query, schema: { type: string }, description: Defaults to this node }
      responses:
        "200":
          description: Whether the node has KVM, uses kernel WireGuard, and stores replicas
          content:
            application/json:
              schema:
                type: object
                required: [schema, kvm, kernel_wireguard, copies]
                properties:
                  schema: { type: integer, enum: [1] }
                  kvm: { type: boolean }
                  kernel_wireguard: { type: boolean }
                  copies: { type: boolean }
        default: { $ref: '#/components/responses/Failure' }
  /v1/selftest/replica-boots:
    post:
      operationId: selftest_replica_boot
      x-from: members
      summary: Used by the self-test to boot a temporary copy of a test VM's replica. Other VMs are refused
      parameters:
        - { name: node, in: query, schema: { type: string }, description: Defaults to this node }
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id, vm, stamp]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                vm: { type: string, description: The VM's ID }
                stamp: { type: integer, maximum: 268435455, description: The number that the guest must find on its disk }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/selftest/leftovers:
    delete:
      operationId: selftest_leftovers
      x-from: members
      summary: Used by the self-test to delete all VMs, replicas and files that self-tests have created on a node
      parameters:
        - { name: node, in: query, schema: { type: string }, description: Defaults to this node }
      responses:
        "200":
          description: Repeat the request until nothing is left
          content:
            application/json:
              schema:
                type: object
                required: [schema, left]
                properties:
                  schema: { type: integer, enum: [1] }
                  left: { type: integer, description: "The number of tasks, VMs and replicas that still exist" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/figures:
    get:
      operationId: figures
      summary: Returns the current resource usage of all machines and VMs
      description: |
        Unknown values are omitted. Rates are averaged over `window_ms`, which is the time since the previous request
        and ranges from one second to one minute. The response takes at most half a second.
      responses:
        "200":
          description: The machines and VMs, each sorted by name. VMs in the trash are omitted
          content:
            application/json:
              schema:
                type: object
                required: [schema, time_unix_ms, seen_from, nodes, vms]
                properties:
                  schema: { type: integer, enum: [1] }
                  time_unix_ms: { type: integer }
                  seen_from: { type: string, description: The node that handled the request }
                  nodes:
                    type: array
                    items:
                      allOf:
                        - { $ref: '#/components/schemas/Figures' }
                        - type: object
                          required: [power, lid_closed, throttled, disk_health, disk_nearly_full]
                          properties:
                            temperature_celsius: { type: number }
                            battery_percent: { type: integer }
                            power: { type: string, enum: [mains, battery, unknown] }
                            lid_closed: { type: boolean }
                            throttled: { type: boolean }
                            disk_health: { type: string, enum: [good, failing, unknown] }
                            disk_note: { type: string, description: Details that the machine reports about a failing disk }
                            disk_nearly_full: { type: boolean }
                            updates:
                              type: object
                              description: The updates that apt would install, based on its current package lists. Absent if unknown
                              required: [pending, security, lists_unix_ms]
                              properties:
                                pending: { type: integer }
                                security: { type: integer, description: The number of pending updates that come from a security update source }
                                lists_unix_ms: { type: integer, description: When the newest package list was published }
                  vms:
                    type: array
                    items:
                      allOf:
                        - { $ref: '#/components/schemas/Figures' }
                        - type: object
                          description: The boolean fields say what slows the VM down. They are absent unless it runs and its machine reports what they need
                          required: [node, state]
                          properties:
                            node: { type: string }
                            state: { type: string }
                            cpu_wait_percent: { type: number, description: "The share of the time that its CPUs were ready to run but had to wait, from 0 to 100" }
                            disk_wait_ms: { type: number, description: "The mean time that a read, write or flush took. Absent if none was completed" }
                            disk_operations_per_s: { type: integer, description: "Reads and writes, as `iops_limit` counts them" }
                            waits_for_cpu: { type: boolean, description: Other work on its machine keeps it waiting }
                            at_cpu_limit: { type: boolean, description: It uses all of its own CPUs }
                            waits_for_disk: { type: boolean, description: "Within the last minute, it has waited for a slow or hanging disk. Otherwise absent if no request was completed" }
                            at_io_limit: { type: boolean, description: It waits because it has reached `io_limit_bytes_per_s` or `iops_limit` }
                            shrunk: { type: boolean, description: It has only its `memory_share_bytes` }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/figures:
    parameters:
      - { $ref: '#/components/parameters/who' }
      - { $ref: '#/components/parameters/minutes' }
    get:
      operationId: node_figures
      x-from: members
      summary: Returns a machine's resource usage over the last day. Querying another machine requires the `operate` permission
      responses:
        "200": { $ref: '#/components/responses/Day' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/figures:
    parameters:
      - { $ref: '#/components/parameters/vm' }
      - { $ref: '#/components/parameters/minutes' }
    get:
      operationId: vm_figures
      x-from: members
      summary: Returns a VM's resource usage on its current node over the last day
      responses:
        "200": { $ref: '#/components/responses/Day' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/metrics:
    get:
      operationId: metrics
      summary: Returns Prometheus metrics for all machines and VMs
      responses:
        "200":
          description: Prometheus text format 0.0.4, with a description of each metric. See reference/monitoring.md
          content:
            text/plain:
              schema: { type: string }
        default: { $ref: '#/components/responses/Failure' }
  /v1/encryption:
    get:
      operationId: encryption
      summary: Returns the pool's encryption status, each machine's helpers, and the VMs that are waiting for their keys
      responses:
        "200":
          description: The current state, as known to this node
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Encryption' }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: encryption_terms
      summary: Sets whether new VMs are encrypted by default, or which machines may act as helpers
      description: Requires the pool key, so either a helper must be running or the recovery phrase must be loaded on this node. Refused on a rented machine.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                default: { type: boolean }
                helpers: { type: array, maxItems: 8, items: { type: string }, description: Node names. An empty list allows any other member }
      responses:
        "200":
          description: The updated encryption status
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Encryption' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/encryption/key:
    parameters:
      - { name: default, in: query, required: true, schema: { type: integer, enum: [0, 1] }, description: Whether new VMs are encrypted }
      - { name: await_swap, in: query, schema: { type: integer, enum: [1] }, description: "With `default=1`, in a pool that has no key yet: encrypt new VMs only once no machine has unencrypted swap" }
    put:
      operationId: encryption_key
      summary: Sets the pool key. Use `ppn encryption on`, which verifies the recovery phrase first
      description: Not available through the web UI or on a rented machine. Fails with `exists` if the pool already has a different key.
      requestBody:
        description: The 32 bytes that ppn derives from the recovery phrase
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200":
          description: The updated encryption status
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Encryption' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/encryption/paper:
    put:
      operationId: encryption_paper
      summary: Loads the key of a recovery phrase on this node for 30 minutes, or longer during a restore. The phrase may belong to another pool
      description: Not available through the web UI or on a rented machine.
      requestBody:
        description: The 32 bytes that ppn derives from the recovery phrase
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200":
          description: The updated encryption status, including `own_paper`
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Encryption' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/encryption/seal:
    put:
      operationId: seal_machine
      x-from: local
      summary: Seals this PPN OS machine in its current boot state, and approves the release that it is running
      description: Not available through the web UI or on a rented machine.
      requestBody:
        description: The pool key and the sealing key (64 bytes in total), which ppn derives from the recovery phrase
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200":
          description: The updated encryption status
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Encryption' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/sealing:
    get:
      operationId: sealing
      x-from: local
      summary: Lists the sealed machines, and the releases and devices that they trust
      description: >-
        Only a response from a sealed machine can be trusted. The other routes under /v1/sealing require authority,
        which means that the request must come from a sealed machine's screen or from a trusted device. The same applies
        to routes that could give access to a sealed VM or use a sealed machine's keys. Other callers receive
        `unauthorized`.
      responses:
        "200":
          description: The current state, as known to this node
          content:
            application/json:
              schema:
                type: object
                required: [schema, "on", self_sealed, authority, machines, releases, devices]
                properties:
                  schema: { type: integer, enum: [1] }
                  "on": { type: boolean, description: The owner has sealed a machine }
                  self_sealed: { type: boolean }
                  authority: { type: boolean, description: Whether the caller has authority }
                  machines:
                    type: array
                    description: All members, plus sealed machines that are no longer members, which have the state `gone`
                    items: { type: object, required: [name, id, pinned, state, cause, fix], properties: { name: { type: string }, id: { type: string }, pinned: { type: boolean, description: Whether the owner has sealed this machine }, state: { type: string }, cause: { type: string }, fix: { type: string }, cause_code: { type: string }, next: { $ref: '#/components/schemas/Step' }, other: { $ref: '#/components/schemas/Step' }, release: { type: string, description: "The SHA-256 of the approved release that the machine's TPM reports, if any" } } }
                  releases: { type: array, items: { type: object, required: [sha256, nodes], properties: { sha256: { type: string }, nodes: { type: array, items: { type: string } } } } }
                  devices: { type: array, items: { type: object, required: [id, name], properties: { id: { type: string }, name: { type: string }, live: { type: boolean, description: Whether the device's entry in the admission log is in effect } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/sealing/machines/{machine}:
    parameters:
      - { name: machine, in: path, required: true, schema: { type: string }, description: The machine's name or full ID }
    delete:
      operationId: sealing_remove
      x-from: local
      summary: Unseals another machine, which then discards the keys of sealed VMs
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/sealing/machines/{machine}/accept:
    parameters:
      - { name: machine, in: path, required: true, schema: { type: string }, description: The machine's name or full ID }
    post:
      operationId: sealing_accept
      x-from: local
      summary: Accepts the changed firmware or option ROMs of another sealed machine
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/sealing/machines/{machine}/keys:
    parameters:
      - { name: machine, in: path, required: true, schema: { type: string }, description: The machine's name or full ID }
    post:
      operationId: sealing_new_key
      x-from: members
      summary: Notifies the machine that will terminate a new device's tunnel that the device's key was generated on a sealed machine
      description: Called by `ppn device add`. The machine remembers the last 16 keys until its daemon exits.
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [key], properties: { key: { type: string, description: The public WireGuard key in hex } } }
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/sealing/releases/{sha256}:
    parameters:
      - { name: sha256, in: path, required: true, schema: { type: string }, description: "The SHA-256 of the release file, in full or as the first 48 digits" }
    post:
      operationId: sealing_approve
      x-from: local
      summary: Allows sealed machines to install the release shown by /v1/upgrade, and drops releases that no sealed machine needs
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: sealing_withdraw
      x-from: local
      summary: Withdraws a release, so that machines running it no longer count as sealed
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/sealing/devices/{device}:
    parameters:
      - { name: device, in: path, required: true, schema: { type: string }, description: The device's name }
    post:
      operationId: sealing_trust
      x-from: members
      summary: Trusts an owner device. Its key must have been generated on a sealed machine, and its tunnel must end on a sealed machine
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: sealing_distrust
      x-from: local
      summary: Stops trusting a device, and closes its console sessions on sealed VMs
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/encryption/new-key:
    put:
      operationId: encryption_new_key
      summary: Replaces the sealing key, if there is one, and then the pool key. Use `ppn encryption rotate`
      description: >
        Refused through the web UI, and whenever `rotate_refusal` gives a reason. After an error, the new recovery
        phrase may already be in effect for one of the keys. To finish the rotation, repeat the request with that phrase
        as both the new and the current phrase.
      requestBody:
        description: >
          The pool key and the sealing key derived from the new recovery phrase, 32 bytes each. The sealing key may be
          all zeros if the pool does not have one. If `rotate_needs_paper` is true, append the two keys derived from the
          current phrase.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200":
          description: The updated encryption status
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Encryption' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/new-paper:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: node_new_paper
      x-from: members
      summary: Allows one new recovery phrase to be created on the machine's screen within 10 minutes, without entering the current phrase
      description: A sealed machine accepts this request only with the authority of a trusted device. Restarting the machine's daemon cancels the permission.
      responses:
        "200":
          description: The machine's encryption status
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Encryption' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/unlock:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: node_unlock
      summary: Marks another node's current network as its home network, so that the node receives keys again
      description: Not available to devices, on a rented machine, or on a machine that is itself away from its home network.
      responses:
        "200":
          description: The updated encryption status
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Encryption' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/state-key:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: state_key_agree
      x-from: local
      summary: Releases the disk key to a machine whose disk is locked
      description: The `disk-locked` alarm shows the machine's request. Refused on a machine that is rented or does not have the `operate` permission. Unlocking a sealed machine requires the screen or a trusted device of another sealed machine, and also accepts any firmware changes.
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [words], properties: { words: { type: string, description: The six words shown on the locked machine's screen } } }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: state_key_refuse
      x-from: local
      summary: Rejects the pending requests from a machine whose disk is locked
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/state-key:
    post:
      operationId: state_key_wrap
      x-from: local
      summary: Wraps this machine's disk key so that the recovery phrase or other members can unlock it
      description: Fails with `conflict` if neither the recovery phrase nor another member could currently unwrap the key.
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [key], properties: { key: { type: string, description: 64 hex digits } } }
      responses:
        "200":
          description: The object that `ppn state-key phrase` and `ppn state-key ask` read. It contains no secrets
          content:
            application/json:
              schema:
                type: object
                required: [schema, for, name, pool, papers, endpoints]
                properties:
                  schema: { type: integer, enum: [1] }
                  for: { type: string, description: Changes whenever the object should be stored again }
                  prefix: { type: string, description: "On a sealed machine, the hex digits with which the key should begin" }
                  name: { type: string }
                  pool: { type: string }
                  papers: { type: array, items: { type: string } }
                  endpoints: { type: array, items: { type: string } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/state-key/requests:
    post:
      operationId: state_key_request
      x-from: members
      summary: Forwards a key request from a machine whose disk is locked
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [asker, pool], properties: { asker: { type: string }, pool: { type: string } } }
      responses:
        "200":
          description: The owner's decision, if any
          content:
            application/json:
              schema:
                type: object
                required: [schema]
                properties:
                  schema: { type: integer, enum: [1] }
                  refused: { type: boolean }
                  box: { type: string, description: "The key, encrypted for the requesting machine (`asker`)" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/recovery-keys:
    post:
      operationId: recovery_key
      x-from: members
      summary: Shares the public half of a recovery key with the pool. Keys that are not in the admission log are ignored
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [key], properties: { key: { type: string, description: 64 hex digits } } }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/what-if:
    get:
      operationId: what_if
      summary: Checks whether the pool can survive the loss of any one machine
      responses:
        "200":
          description: The most urgent message, and a message for each machine whose loss would cause a problem
          content:
            application/json:
              schema: { $ref: '#/components/schemas/WhatIf' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/what-if/{who}:
    parameters:
      - { $ref: '#/components/parameters/who' }
    get:
      operationId: what_if_node
      summary: Predicts what would happen if the given machine failed now
      responses:
        "200":
          description: The consequences. Each entry with `blocks` set is a reason why the pool could not survive the loss
          content:
            application/json:
              schema:
                type: object
                required: [schema, node, safe, vms, effects]
                properties:
                  schema: { type: integer, enum: [1] }
                  node: { type: string }
                  safe: { type: boolean }
                  unknown: { type: string, description: Why the lists may be incomplete }
                  power_cut: { $ref: '#/components/schemas/PowerCut' }
                  vms:
                    type: array
                    description: The machine's own VMs, plus VMs whose replica it stores and whose own machine is down
                    items: { $ref: '#/components/schemas/VmEffect' }
                  effects:
                    type: array
                    items: { $ref: '#/components/schemas/PoolEffect' }
                  only_there:
                    type: array
                    description: Everything that exists only on this machine. Show it before you drain, revoke or replace the machine. It does not affect `safe`
                    items: { $ref: '#/components/schemas/OnlyThere' }
                  only_there_note: { type: string, description: "Why `only_there` may be incomplete, for example because the machine is offline" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/takeover:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: node_takeover
      summary: Starts a failed machine's VMs from their replicas (failover)
      description: |
        Creates a plan. Unless "dry_run" is set, each VM that has no problem then gets a task on its replica's machine.
        The failed machine may already have been revoked. Fails with `conflict` while any member can reach that machine,
        and with `busy` until it is certain that no member can. This node must have the `operate` permission and must
        not be rented. Repeating the request never fails a VM over twice. The response waits until the tasks are stored,
        which takes longer while a disk stalls.
        As an exception, VMs with a damaged disk can be failed over while their machine is on. The plan then contains only
        those VMs.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                dry_run: { type: boolean }
                stopped: { type: boolean, description: Leave all the VMs stopped }
                vms: { type: array, items: { type: string }, description: 'Fail over only these VMs, given by name or ID. "VM@NODE" selects the replica on that node' }
      responses:
        "200":
          description: The plan
          content:
            application/json:
              schema:
                type: object
                required: [schema, node, node_id, dry_run, vms, silent]
                properties:
                  schema: { type: integer, enum: [1] }
                  node: { type: string }
                  node_id: { type: string }
                  dry_run: { type: boolean }
                  silent: { type: array, items: { type: string }, description: Members that did not answer }
                  vms:
                    type: array
                    items:
                      type: object
                      required: [id, name, problem, fix]
                      properties:
                        id: { type: string }
                        name: { type: string }
                        problem: { type: string, description: "Why the VM cannot be recovered, or empty if it can" }
                        fix: { type: string }
                        warning: { type: string }
                        problem_advice: { $ref: '#/components/schemas/Advice' }
                        code: { type: string, description: "`ready`, or one of the problem codes no-copy, only-backup, copy-away, no-copy-there, other-key, no-machine, copy-unusable, no-room and not-begun" }
                        cause_code: { type: string }
                        next: { $ref: '#/components/schemas/Step' }
                        other: { $ref: '#/components/schemas/Step' }
                        warnings: { type: array, items: { type: object, required: [code, text], properties: { code: { type: string }, text: { type: string }, cause_code: { type: string }, next: { $ref: '#/components/schemas/Step' }, other: { $ref: '#/components/schemas/Step' } } }, description: "The codes are address-lost, name-taken, plain-copy, needs-paper, away, needs-helper, no-lan, outbound-inactive, unmet-label, newer-copy or replay-failed" }
                        lost: { type: array, items: { type: string }, description: A human-readable list of the settings that are missing from the replica }
                        node: { type: string, description: The replica's machine }
                        encrypted: { type: boolean }
                        needs_paper: { type: boolean, description: The VM will start only after `ppn unlock --recovery-phrase` }
                        onward: { type: string, description: "Set if `node` must not run this VM. When the task has finished, move the VM to the machine named here" }
                        node_id: { type: string }
                        rented: { type: boolean }
                        data_age_ms: { type: integer, description: "The age of the replica, which contains everything that the guest wrote before that point" }
                        in_step: { type: boolean, description: The replica is confirmed to contain every flushed write. This field and the next three also appear in the task's result }
                        certain_unix_ms: { type: integer, description: The replica contains everything that was flushed before this time. Absent if its machine runs an older version }
                        verdict: { type: string, description: "With synchronous replication: in-step, no-log, no-lease, unconfirmed, interrupted, encrypted-windows, unflushed or replay-failed. In a task's result, in-step changes to diverged if the previous node returns with newer writes" }
                        replay_failure: { type: string, description: Why the replica's write log could not be replayed }
                        note: { type: string, description: A human-readable explanation of `verdict` }
                        start: { type: boolean }
                        damaged: { type: boolean, description: "The VM's machine is on, and its disk there is damaged" }
                        missing: { type: boolean, description: "The VM's machine is on, but no longer has the VM" }
                        unconfirmed_task: { type: string, description: "The ID of a task that may have started, although its node did not respond in time" }
                        task: { $ref: '#/components/schemas/Task' }
        default: { $ref: '#/components/responses/Failure' }
    get:
      operationId: node_takeover_report
      x-from: members
      summary: Reports any signs of life from the given machine, and the replicas of its VMs on this node (used between members)
      responses:
        "200":
          description: The report
          content:
            application/json:
              schema:
                type: object
                required: [schema, life, offers]
                properties:
                  schema: { type: integer, enum: [1] }
                  life: { type: string, enum: [none, unsure, machine, daemon] }
                  offers: { type: array, items: { $ref: '#/components/schemas/ReplicaOffer' } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/takeovers:
    get:
      operationId: takeover_candidates
      x-from: members
      summary: Lists the VMs whose complete replicas are on this node, with their owners (used between members)
      responses:
        "200":
          description: The VMs
          content:
            application/json:
              schema:
                type: object
                required: [schema, vms]
                properties:
                  schema: { type: integer, enum: [1] }
                  vms:
                    type: array
                    items:
                      type: object
                      description: The fields that identify a VM in a takeover's offer, so that the caller can check its signature
                      additionalProperties: true
                      required: [id, name, owner]
                      properties:
                        id: { type: string }
                        name: { type: string }
                        owner: { type: string, description: "The ID of the VM's node, which may have been revoked" }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: takeover_order
      x-from: members
      summary: Starts the failover of one VM from an order signed by the caller (used between members)
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [order], properties: { order: { type: object, additionalProperties: true } } }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/notes:
    parameters:
      - { $ref: '#/components/parameters/who' }
    get:
      operationId: node_notes
      x-from: local
      summary: Returns users' notes about a machine, even while it is down
      description: Fails with `unauthorized` on a node that is rented or does not have the `operate` permission.
      responses:
        "200": { $ref: '#/components/responses/Notes' }
        default: { $ref: '#/components/responses/Failure' }
    put:
      operationId: node_notes_set
      x-from: local
      summary: Replaces the notes about a machine
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [notes], properties: { notes: { type: string, description: Plain text of at most 8192 bytes. An empty string clears the notes } } }
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/cordon:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: node_cordon
      x-from: members
      summary: Keeps new VMs off a node
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { type: object, required: [schema, node], properties: { schema: { type: integer, enum: [1] }, node: { $ref: '#/components/schemas/Member' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/uncordon:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: node_uncordon
      x-from: members
      summary: Allows a node to accept new VMs again
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { type: object, required: [schema, node], properties: { schema: { type: integer, enum: [1] }, node: { $ref: '#/components/schemas/Member' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/vlans:
    parameters:
      - { $ref: '#/components/parameters/who' }
    put:
      operationId: node_vlans
      x-from: members
      summary: Declares the VLANs that a machine's Ethernet cable carries
      description: |
        Replaces the whole list, and takes effect immediately. A VM on that machine whose VLAN is removed keeps running
        with its LAN interface disconnected, which raises the problem `vlan-missing`. Refused for a rented machine.
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [vlans], properties: { vlans: { $ref: '#/components/schemas/Vlans' } } }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { type: object, required: [schema, node], properties: { schema: { type: integer, enum: [1] }, node: { $ref: '#/components/schemas/Member' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/router:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: accept_router
      x-from: members
      summary: Accepts the router that a machine is behind now
      description: |
        The machine then offers its VMs' LAN interfaces and its published ports to that network, and so do the pool's
        other machines there. Refused for a rented machine. Requires the `routers` feature.
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: refuse_router
      x-from: members
      summary: Refuses the router that a machine is behind now
      description: The machine forgets this router, and does not accept it automatically. Requires the `routers` feature.
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/address:
    parameters:
      - { $ref: '#/components/parameters/who' }
    get:
      operationId: address
      x-from: local
      summary: Returns a machine's public address, and tests its ports from this node
      description: Takes about four seconds if a port does not answer.
      responses:
        "200":
          description: The address and the ports
          content:
            application/json:
              schema: { $ref: '#/components/schemas/PublicAddress' }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: set_address
      x-from: local
      summary: Tells the pool a machine's new public address
      description: Fails without changing anything unless the machine answers there over UDP. For this node itself, the address must be one of its own, or one at which a trusted member sees it.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [address]
              properties:
                address: { type: string, description: "HOST or HOST:PORT. If empty, the machine returns to its `advertise` setting" }
                force: { type: boolean, description: Do not test the address }
                local: { type: boolean, description: "Try the address only on this node, without storing it" }
      responses:
        "200":
          description: The new address and its ports. These fields are absent if the address was cleared
          content:
            application/json:
              schema: { $ref: '#/components/schemas/PublicAddress' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/wake:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: wake
      x-from: local
      summary: Asks the members on a machine's LAN to send it a wake-on-LAN packet
      description: Refused if this node is rented or does not have the `operate` permission, if the MAC address is unknown, or if no member is on that LAN.
      responses:
        "200":
          description: The packet was sent, or the machine is already up. The response does not confirm that the machine woke up
          content:
            application/json:
              schema:
                type: object
                required: [schema, node, up, sent_by]
                properties:
                  schema: { type: integer, enum: [1] }
                  node: { type: string }
                  up: { type: boolean }
                  armed: { type: boolean, description: PPN had enabled wake-on-LAN on the machine }
                  sent_by: { type: array, items: { type: string } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/wake-packet:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: wake_packet
      x-from: members
      summary: Sends a wake-on-LAN packet from this machine only. The calling member must have `operate` and not be rented
      responses:
        "200":
          description: Whether this machine is on the target's LAN and sent the packet
          content:
            application/json:
              schema: { type: object, required: [schema, sent], properties: { schema: { type: integer, enum: [1] }, sent: { type: boolean } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms:
    get:
      operationId: vms
      x-from: local
      summary: Lists all VMs
      responses:
        "200":
          description: The VMs on all nodes
          content:
            application/json:
              schema: { type: object, required: [schema, vms], properties: { schema: { type: integer, enum: [1] }, vms: { type: array, items: { $ref: '#/components/schemas/Vm' } } } }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: run
      x-from: local
      summary: Creates a VM
      requestBody:
        content:
          application/json:
            schema: { allOf: [{ $ref: '#/components/schemas/Run' }, { required: [id] }] }
      responses:
        "200":
          description: Progress lines, followed by `vm` or `error`
          content:
            application/x-ndjson:
              schema: { $ref: '#/components/schemas/Line' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vm-creations:
    post:
      operationId: vm_create
      x-from: local
      summary: Creates a VM, and returns a single JSON document once it has started
      description: The same as `run`, without the progress lines. Creation continues if you disconnect. `id` is optional, but only a request with an `id` can be repeated without creating a second VM.
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Run' }
      responses:
        "200": { $ref: '#/components/responses/Vm' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm
      x-from: local
      summary: Returns one VM, as it appears in the list of VMs
      responses:
        "200": { $ref: '#/components/responses/Vm' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: vm_remove
      x-from: members
      summary: Shuts the VM down if it is running, and moves it and its disk to the trash
      responses:
        "200":
          description: The VM has been removed, or is still `stopping` after 15 s and will be removed once it is off
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/fields:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_fields
      x-from: local
      summary: Returns some of a VM's fields at the top level, for generic clients that compare them with their request
      parameters:
        - { name: names, in: query, schema: { type: string }, description: "The fields of `Vm` to return, separated by commas. Fields that this VM does not have are omitted" }
      responses:
        "200":
          description: The fields
          content:
            application/json:
              schema: { type: object, required: [schema], additionalProperties: true, properties: { schema: { type: integer, enum: [1] } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/lost:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_lost
      x-from: local
      summary: Marks a VM as lost because its machine is gone, or no longer has it. This frees the name, and the VM stays off if the machine returns
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/stop:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_stop
      x-from: members
      summary: Asks the guest to shut down, and kills it after the grace period, or immediately if it is still in its firmware
      requestBody:
        content:
          application/json:
            schema: { type: object, properties: { grace_seconds: { type: integer, minimum: 0, maximum: 3600 } } }
      responses:
        "200":
          description: The VM
          content:
            application/json:
              schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/kill:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_kill
      x-from: members
      summary: Powers the VM off immediately, and answers once it is off
      responses:
        "200":
          description: The VM
          content:
            application/json:
              schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/fence:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_fence
      x-from: members
      summary: Forces a VM with a damaged disk off, and keeps it off for two minutes
      description: The replica's machine sends this request during a failover. It also succeeds if this node has lost the VM. Fails with `conflict` if the disk is not damaged, and with `busy` until the guest is off.
      responses:
        "200":
          description: The guest is off
          content:
            application/json:
              schema: { type: object, required: [schema, fenced], properties: { schema: { type: integer, enum: [1] }, fenced: { type: boolean } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/thaw:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_thaw
      x-from: members
      summary: Resumes a frozen VM without its voters
      description: The caller must be certain that the VM has not been started elsewhere. Flushes that are waiting for a voter are also released, in which case `copy_warning` describes the risk. Fails with `conflict` if the VM is not waiting for its voters.
      responses:
        "200":
          description: The VM
          content:
            application/json:
              schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/change:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_change
      x-from: members
      summary: Resizes or renames a VM, or changes its group or its rules
      description: The change is atomic, and the request is safe to repeat.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              minProperties: 1
              properties: &vm_change_fields
                name: { type: string }
                group: { type: string, description: An empty string selects the default group }
                memory_bytes: { type: integer, description: Takes effect the next time the VM starts }
                vcpus: { type: integer, description: Takes effect the next time the VM starts }
                disk_bytes: { type: integer, description: "The system disk grows immediately, or at the next start if the VM has data disks. It cannot be shrunk" }
                data_disks: { $ref: '#/components/schemas/DataDisks' }
                restart: { type: string, enum: [always, never] }
                required_node: { type: string, description: "The only node that the VM may move to, or empty for any node" }
                labels: { type: object, additionalProperties: { type: string }, description: Replaces all the labels that the VM requires }
                private: { type: boolean }
                thin: { type: boolean }
                priority: { $ref: '#/components/schemas/Priority' }
                io_limit_bytes_per_s: { $ref: '#/components/schemas/IoLimit' }
                iops_limit: { $ref: '#/components/schemas/IopsLimit' }
                min_memory_bytes: { $ref: '#/components/schemas/MinMemory' }
                outbound: { $ref: '#/components/schemas/Outbound' }
                no_internet: { $ref: '#/components/schemas/NoInternet' }
                outbound_router: { $ref: '#/components/schemas/OutboundRouter' }
                allow_emulation: { type: boolean }
                isolation_min: { $ref: '#/components/schemas/Isolation' }
                cpu_type: { $ref: '#/components/schemas/CpuType' }
                cpu_profile: { $ref: '#/components/schemas/CpuProfile' }
                app: { type: string, description: "The recipe name, if the VM is an app" }
                app_address: { type: string, description: "The protocol for connecting to the app (smb, http or https). The last two may be followed by :PORT" }
                tags: { $ref: '#/components/schemas/Tags' }
                update: { type: string, enum: ["off", nightly], description: When the guest is updated }
                copy: { type: string, enum: ["off", own, any], description: "Where a replica may be stored: nowhere (`off`), on the owner's machines (`own`), or on rented machines too (`any`)" }
                copy_on: { type: string, description: "The only node that may store the replica, or empty for any node" }
                copy_every_s: { type: integer, description: "The interval between replica updates. If 0, it depends on the power source and connection speed" }
                restart_elsewhere: { type: boolean, description: Automatically start the VM from its replica if its machine fails }
                sync: { type: boolean, description: "Synchronous replication, in which each flush waits for the replica. Turning replication off also turns this off" }
                no_backup: { type: boolean, description: Exclude the VM from the pool's backup schedule }
                iso: { type: string, description: 'The ISO for the first CD drive, or "" to eject. The request waits until the VM''s node has the file' }
                iso2: { type: string, description: "The same as `iso`, for the second drive" }
                rescue: { type: boolean, description: "Boot from the first CD, from the next start until it is ejected. Inserting a bootable ISO implies it, unless the VM has `from_iso` or `windows`" }
                virtio: { type: string, enum: ["off", prepare, "on"], description: "The stage of a Windows VM's switch to virtio, from its next start. `on` is refused unless the stage is `prepare` and `saw_virtio` is true" }
                vmgenid: { type: boolean, description: Give a Windows VM a VM generation ID from its next start }
                ssd: { type: boolean, description: Report a Windows VM's SATA disks as solid state from its next start }
                lan: { type: boolean, description: Add or remove the LAN interface at the next start }
                mac: { type: string, description: 'The MAC address of the LAN interface, which implies `lan`, or "" for an automatic one. The request fails with `conflict` if the address is in use' }
                vlan: { $ref: '#/components/schemas/Vlan' }
                vlan_tags: { $ref: '#/components/schemas/VlanTags' }
                naming: { type: object, additionalProperties: true, description: A signature added by the node that receives the request. Clients should omit it }
            example: { memory_bytes: 4294967296 }
      responses:
        "200":
          description: The VM
          content:
            application/json:
              schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/preview:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_preview
      x-from: members
      summary: Checks whether the VM's node would accept a change and new replication settings
      description: >-
        Does not change or reserve anything, and fails in the same way as the real requests. It does not check a device's
        permission or passkey, or measure the connection for `sync`.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                change: { type: object, additionalProperties: true, description: "The body for /change, without `name`" }
                protect: { type: object, additionalProperties: true, description: "The body for /protect, which is checked after the change" }
                restart: { type: boolean, description: Whether `needs` should assume that the VM is restarted afterwards }
                planned: { $ref: '#/components/schemas/Planned' }
            example: { change: { vcpus: 2 } }
      responses:
        "200":
          description: The VM's node would accept both
          content:
            application/json:
              schema: { type: object, required: [schema, node, needs], properties: { schema: { type: integer, enum: [1] }, node: { type: string }, needs: { $ref: '#/components/schemas/Needs' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/protect:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_protect
      x-from: members
      summary: Replicates a VM to a second machine, or changes its replication settings
      description: >-
        If `copy` is omitted, a VM without a replica gets one, unless the request only turns `sync` off. If you set `sync`
        and a complete replica exists, PPN first measures the connection to the replica's machine. If the two machines
        are unsuitable, the request is refused with a `cause_code` that takes the same values as `sync_cause`. Without a
        complete replica, or when `sync` is set through another route, `sync_state` reports the outcome later.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                copy: { type: string, enum: ["off", own, any], description: "Where a replica may be stored: nowhere (`off`), on the owner's machines (`own`), or on rented machines too (`any`)" }
                copy_on: { type: string, description: "The only node that may store the replica, or empty for any node" }
                copy_every_s: { type: integer, description: "The interval between replica updates. If 0, it depends on the power source and connection speed" }
                restart_elsewhere: { type: boolean }
                sync: { type: boolean, description: "Synchronous replication, in which each flush waits for the replica. Turning replication off also turns this off" }
            example: { copy_every_s: 300 }
      responses:
        "200":
          description: The VM, after the change has been saved
          content:
            application/json:
              schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/copy:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_copy_update
      x-from: members
      summary: Starts updating the VM's replica immediately
      parameters:
        - { name: wait, in: query, schema: { type: string }, description: "Do not start an update. Instead, respond as for a change to the VM, with `ok` and possibly `copy_warning`" }
      responses:
        "200":
          description: The update is complete when the sum of the VM's `copy_unix_ms` and `clock_lead_ms` reaches `asked_unix_ms`
          content:
            application/json:
              schema: { type: object, required: [schema], properties: { schema: { type: integer, enum: [1] }, asked_unix_ms: { type: integer }, ok: { type: boolean }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/copies:
    get:
      operationId: copies
      x-from: members
      summary: Lists the replicas that a node stores for other machines' VMs
      parameters:
        - { name: node, in: query, schema: { type: string }, description: The node that stores the replicas. Defaults to this node }
      responses:
        "200":
          description: The replicas. Another member sees only the replicas of VMs that it may manage
          content:
            application/json:
              schema:
                type: object
                required: [schema, node, copies]
                properties:
                  schema: { type: integer, enum: [1] }
                  node: { type: string }
                  copies:
                    type: array
                    items:
                      type: object
                      required: [id, name, source, source_id, epoch, state, problem, data_unix_ms, age_ms, used_bytes, disk_bytes, memory_bytes, vcpus]
                      properties:
                        encrypted: { type: boolean }
                        id: { type: string, description: The VM's ID }
                        name: { type: string }
                        source: { type: string, description: The node that hosted the VM at this epoch }
                        source_id: { type: string }
                        epoch: { type: integer }
                        state: { type: string, enum: [first, current, damaged], description: Only a `current` replica can be started }
                        problem: { type: string }
                        data_unix_ms: { type: integer, description: The replica contains everything that the guest wrote before this time. The value is 0 if it has no data yet }
                        age_ms: { type: integer, description: "The replica's age, measured by its own machine's clock. It may be an overestimate" }
                        snapshots: { type: integer, description: The number of the VM's snapshots that the replica contains }
                        note: { type: string, description: "Present if the VM's machine reports that the replica is out of date, with the cause if it is known" }
                        used_bytes: { type: integer }
                        disk_bytes: { type: integer }
                        memory_bytes: { type: integer }
                        vcpus: { type: integer }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/scrub:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: scrub
      x-from: members
      summary: Starts a task that scrubs the VM's images, disk, snapshots and replica, and fails if damage remains. Its result has read_bytes, repaired_bytes, repaired_images, replica_scrubbed, replica_repaired and the accepted ranges
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                accept_damage: { type: boolean, description: "Instead of scrubbing, accept the loss of the damaged data that cannot be repaired" }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/damage:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: damage
      x-from: members
      summary: Lists the ranges of the VM's disk that are known to be damaged
      responses:
        "200":
          description: The ranges in ascending order
          content:
            application/json:
              schema:
                type: object
                required: [schema, ranges, incomplete]
                properties:
                  schema: { type: integer, enum: [1] }
                  incomplete: { type: boolean, description: There are more ranges than the node can record }
                  ranges:
                    type: array
                    items:
                      type: object
                      required: [offset, bytes, state]
                      properties:
                        offset: { type: integer, description: "In the disk, or in the LUKS volume of an encrypted VM" }
                        disk: { type: integer, description: "For an unencrypted VM with data disks: the number of the data disk, or 0 for the system disk" }
                        disk_offset: { type: integer, description: The offset on that disk }
                        bytes: { type: integer }
                        state: { type: string, description: "suspect, damaged, lost or undecided" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/image-scrubs:
    post:
      operationId: scrub_images
      x-from: members
      summary: Starts a task that verifies and repairs all images of a node. Requires `operate`
      parameters:
        - { name: node, in: query, schema: { type: string }, description: Defaults to this node }
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/copies/{vm}/read:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: copy_read
      x-from: members
      summary: Reads blocks or checksums of the replica of the VM with this ID. Only the VM's node may call this
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                blocks: { type: array, items: { type: integer }, description: "The numbers of up to 16 blocks, each of 64 KiB. If there are none, checksums are returned instead" }
                first: { type: integer, description: The block at which the checksums start }
      responses:
        "200":
          description: The data
          content:
            application/json:
              schema:
                type: object
                required: [schema, point]
                properties:
                  schema: { type: integer, enum: [1] }
                  point: { type: string, description: The replication point that the replica has reached }
                  blocks: { type: array, items: { type: object, required: [intact], properties: { intact: { type: boolean }, data: { type: string, description: "In base64, if the block is readable" } } } }
                  checksums: { type: string, description: "In base64, 20 bytes for each block that is not all zeros" }
                  next: { type: integer, description: "The first block that the checksums do not cover, or 0 at the end of the disk" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/copies/{vm}/scrub:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: copy_scrub
      x-from: members
      summary: Advances the scrub of the replica of the VM with this ID. Only the VM's node may call this
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                age_ms: { type: integer, description: A scrub that finished within this time is sufficient }
      responses:
        "200":
          description: The state of the scrub
          content:
            application/json:
              schema:
                type: object
                required: [schema, finished, damaged, found_damage, on_battery]
                properties:
                  schema: { type: integer, enum: [1] }
                  finished: { type: boolean }
                  damaged: { type: boolean }
                  found_damage: { type: boolean, description: "Damage was found within `age_ms`, and may have been repaired since" }
                  on_battery: { type: boolean }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/recovery-points:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: recovery_points
      x-from: local
      summary: Lists the VM's recovery points on all members
      responses:
        "200":
          description: The recovery points
          content:
            application/json:
              schema:
                type: object
                required: [schema, vm_id, recovery_points, unreachable]
                properties:
                  schema: { type: integer, enum: [1] }
                  vm_id: { type: string }
                  recovery_points: { type: array, items: { $ref: '#/components/schemas/RecoveryPoint' } }
                  unreachable: { type: array, items: { type: string }, description: The nodes that could not be checked }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/recovery-points/{point}/restore:
    parameters:
      - { $ref: '#/components/parameters/vm' }
      - { name: point, in: path, required: true, schema: { type: string }, description: The name of the recovery point }
    post:
      operationId: recovery_point_restore
      x-from: members
      summary: Starts a task that restores a recovery point. The "snapshot" in the result preserves the previous state. Requires `operate`
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id, node]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                node: { type: string, description: The node that stores the recovery point }
                allow_rented: { type: boolean, description: Required if the recovery point is not `trusted` }
                grace_seconds: { type: integer, minimum: 0, maximum: 3600 }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/copies/{vm}/recovery-points:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: copy_recovery_points
      x-from: members
      summary: Lists the recovery points that this node stores for the VM with this ID. Requires `operate`
      responses:
        "200":
          description: The recovery points, oldest first
          content:
            application/json:
              schema:
                type: object
                required: [schema, recovery_points]
                properties:
                  schema: { type: integer, enum: [1] }
                  recovery_points: { type: array, items: { $ref: '#/components/schemas/RecoveryPoint' } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/copies/{vm}/recovery-points/{point}:
    parameters:
      - { $ref: '#/components/parameters/vm' }
      - { name: point, in: path, required: true, schema: { type: string }, description: The name of the recovery point }
    delete:
      operationId: recovery_point_remove
      x-from: members
      summary: Deletes a recovery point of the VM with this ID. Requires `operate`
      parameters:
        - { name: node, in: query, schema: { type: string }, description: The node that stores the recovery point. Defaults to this node }
      responses:
        "200":
          description: Deleted
          content:
            application/json:
              schema:
                type: object
                required: [schema, done]
                properties:
                  schema: { type: integer, enum: [1] }
                  done: { type: string }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: recovery_point_read
      x-from: members
      summary: Offers the files of a recovery point for transfer. Only the VM's node may call this, during a restore
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id, step]
              properties:
                id: { type: string, description: A UUID that identifies the transfer }
                step: { type: string, enum: [open, extract, close] }
      responses:
        "200":
          description: The state of the transfer
          content:
            application/json:
              schema:
                type: object
                required: [schema, extracted, pack_hash]
                properties:
                  schema: { type: integer, enum: [1] }
                  extracted: { type: boolean, description: The requested blocks are ready }
                  pack_hash: { type: string, description: The checksum of the point's settings and firmware state }
        default: { $ref: '#/components/responses/Failure' }
  /v1/copies/{vm}:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    delete:
      operationId: copy_discard
      x-from: members
      summary: Deletes the replica of a VM that no longer exists on any member
      parameters:
        - { name: node, in: query, schema: { type: string }, description: The node that stores the replica. Defaults to this node }
      responses:
        "200":
          description: Deleted
          content:
            application/json:
              schema: { type: object, required: [schema, done], properties: { schema: { type: integer, enum: [1] }, done: { type: string } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/start:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_start
      x-from: members
      summary: Starts a stopped VM
      responses:
        "200":
          description: The VM
          content:
            application/json:
              schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/start-anyway:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_start_anyway
      x-from: members
      summary: Starts a task that repairs a corrupt disk as far as possible, and starts the VM
      description: Data that the damaged metadata described may be discarded. A running guest is shut down first. If the disk is not marked as corrupt, the task only starts the VM.
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [id], properties: { id: { $ref: '#/components/schemas/TaskId' } } }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/restart:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_restart
      x-from: members
      summary: Starts a task that shuts the guest down and starts it again. The result contains "vm"
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [id], properties: { id: { $ref: '#/components/schemas/TaskId' } } }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/update:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_update
      x-from: members
      summary: Starts a task that updates the guest while its ports are closed, and reverts the update on failure
      description: The task fails if the update was reverted. The result contains "changed", which is false if there were no new packages.
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [id], properties: { id: { $ref: '#/components/schemas/TaskId' } } }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/password:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_password
      x-from: members
      summary: Sets the password of the VM's user in the running guest
      description: The VM's node logs in over SSH, which can take up to 50 s, and stores nothing.
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [password_hash], properties: { password_hash: { type: string, description: A password hash in crypt(5) format } } }
      responses:
        "200":
          description: The password is set
          content:
            application/json:
              schema: { type: object, required: [schema, user], properties: { schema: { type: integer, enum: [1] }, user: { type: string } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/download:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_download
      x-from: members
      summary: Downloads a file or a folder from a running app, or from a previous version that it keeps
      description: Streams the output of the recipe's `download` script. Shared folders send a folder as a ZIP archive.
      parameters:
        - { name: path, in: query, required: true, schema: { type: string }, description: "For shared folders, `FOLDER/PATH`" }
        - { name: version, in: query, required: true, schema: { type: string }, description: "For shared folders, an ID from the action `version-list`, or `current`" }
      responses:
        "200": { $ref: '#/components/responses/GuestDownload' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/logins:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_logins
      x-from: members
      summary: Lists the logins of a running app
      description: The VM's node queries the guest over SSH, which can take up to 120 s, and stores nothing.
      parameters:
        - { name: person, in: query, schema: { type: string }, description: Return only the logins of the person with this ID. Required for requests from that person's device }
      responses:
        "200":
          description: Up to 512 logins
          content:
            application/json:
              schema:
                type: object
                required: [schema, logins]
                properties:
                  schema: { type: integer, enum: [1] }
                  logins:
                    type: array
                    items:
                      type: object
                      required: [person, name, user, password]
                      properties:
                        person: { type: string, description: "The person's ID, or empty if the login belongs to the owner" }
                        name: { type: string, description: The person's name }
                        user: { type: string }
                        password: { type: string }
                        changed: { type: boolean, description: "The user has changed the password, so `password` is empty" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/app:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_app
      x-from: members
      summary: Returns the status that a running app reports
      description: The guest is queried in the same way as for vm_logins. Fails with `busy` while the app is being set up. See recipes.md for the keys of each item.
      parameters:
        - { name: person, in: query, schema: { type: string }, description: "Return only the entries, permissions and actions of the person with this ID. Required for requests from that person's device" }
      responses:
        "200":
          description: The lists are empty if the recipe has no status script
          content:
            application/json:
              schema:
                type: object
                required: [schema, facts, entries, actions, jobs, problems, people, data]
                properties:
                  schema: { type: integer, enum: [1] }
                  facts: { type: array, items: { $ref: '#/components/schemas/AppFact' } }
                  entries: { type: array, items: { $ref: '#/components/schemas/AppEntry' } }
                  actions: { type: array, items: { $ref: '#/components/schemas/AppAction' } }
                  jobs: { type: array, items: { $ref: '#/components/schemas/AppJob' } }
                  problems: { type: array, items: { $ref: '#/components/schemas/AppProblem' } }
                  people: { type: array, items: { type: object, required: [id, name], properties: { id: { type: string }, name: { type: string } } } }
                  teams:
                    type: array
                    description: The teams that have the app. With `person`, only that person's teams, without their other members
                    items: { type: object, required: [id, name, members], properties: { id: { type: string }, name: { type: string }, members: { type: array, items: { type: string } } } }
                  data: { type: string, description: "The app's data folder in the guest, or empty" }
                  outdated: { type: boolean, description: "The app was set up by an older version, and reports no status until it is set up again" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/app/{action}:
    parameters:
      - { $ref: '#/components/parameters/vm' }
      - { name: action, in: path, required: true, schema: { type: string } }
    get:
      operationId: vm_app_read
      x-from: members
      summary: Runs one of the app's actions that only read
      description: The action must be `folder-files`, `version-list`, `version-files`, `rollback-preview` or `folder-log`, and receives the parameters as its fields. Unlike a POST, this does not need a new passkey approval for each request.
      parameters:
        - { name: path, in: query, required: true, schema: { type: string }, description: "`FOLDER/PATH`, which is split into the fields `name` and `path`" }
        - { name: version, in: query, schema: { type: string } }
        - { name: backup, in: query, schema: { type: string } }
        - { name: search, in: query, schema: { type: string }, description: Up to 80 bytes }
        - { name: recursive, in: query, schema: { type: boolean } }
        - { name: login, in: query, schema: { type: string } }
        - { name: change, in: query, schema: { type: string }, description: "`created`, `changed`, `renamed` or `deleted`" }
        - { name: since, in: query, schema: { type: integer }, description: Unix seconds }
        - { name: until, in: query, schema: { type: integer }, description: Unix seconds }
        - { name: cursor, in: query, schema: { type: string }, description: The `next` value of the previous page }
      responses:
        "200":
          description: The app's response
          content:
            application/json:
              schema: { $ref: '#/components/schemas/AppResult' }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: vm_app_action
      x-from: members
      summary: Runs one of the app's actions
      description: Fails with `busy` while the app is being set up or updated. An action that times out may still have completed.
      parameters:
        - { name: person, in: query, schema: { type: string }, description: "Run the action as this person, provided that the app's status offers it to them. Required for requests from that person's device" }
      requestBody:
        content:
          application/json:
            schema: { type: object, properties: { fields: { type: object, additionalProperties: true, description: "Passed only to the app, and never stored by a node" } } }
      responses:
        "200":
          description: The app's response
          content:
            application/json:
              schema: { $ref: '#/components/schemas/AppResult' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/put-back:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_put_back
      x-from: members
      summary: Starts a task that restores a file or folder into an app's data, without overwriting newer files
      description: The result contains `restored`, `unchanged`, `renamed`, `failed`, `recycled` (damaged files that were replaced, and are now in the recycle bin) and `message`, even if the task fails because some files could not be restored. Requires the `operate` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id, path]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                path: { type: string, description: The path as it appears in a file listing }
                backup: { type: string, description: The backup's full ID }
                place: { type: string }
                snapshot: { type: string, description: The name of a snapshot to use instead of a backup }
                stage: { type: string, description: "A label of up to 63 characters from a-z, 0-9, '-' and '_'. The app then only sets the files aside for a later action, such as a rollback, and the result counts them as `staged`" }
                skip: { type: integer, description: The maximum number of unreadable entries to skip }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/reach:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_reach
      x-from: local
      summary: Says what the VM can reach, and who can reach it
      description: For a VM that is not running, it says what applies after a start. `/v1/ports` lists the published ports.
      responses:
        "200":
          description: "`reach` is absent if the VM has no network"
          content:
            application/json:
              schema: { type: object, required: [schema], properties: { schema: { type: integer, enum: [1] }, reach: { $ref: '#/components/schemas/Reach' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/snapshots:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_snapshots
      x-from: members
      summary: Lists the VM's snapshots, oldest first. No more can be taken once their number reaches `limit`
      responses:
        "200":
          description: The snapshots
          content:
            application/json:
              schema: { type: object, required: [schema, snapshots, limit], properties: { schema: { type: integer, enum: [1] }, limit: { type: integer }, snapshots: { type: array, items: { $ref: '#/components/schemas/Snapshot' } } } }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: vm_snapshot
      x-from: members
      summary: Starts a task that takes a snapshot. The result contains "snapshot"
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [id, name], properties: { id: { $ref: '#/components/schemas/TaskId' }, name: { type: string } } }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/snapshots/{snapshot}/files:
    parameters:
      - { $ref: '#/components/parameters/vm' }
      - { $ref: '#/components/parameters/snapshot' }
      - { $ref: '#/components/parameters/path' }
      - { $ref: '#/components/parameters/search' }
      - { $ref: '#/components/parameters/recursive' }
      - { $ref: '#/components/parameters/unreadable' }
      - { $ref: '#/components/parameters/wait' }
    get:
      operationId: vm_snapshot_files
      x-from: members
      summary: Lists a folder in the snapshot. The first request can take several minutes
      responses:
        "200": { $ref: '#/components/responses/GuestFiles' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/snapshots/{snapshot}/download:
    parameters:
      - { $ref: '#/components/parameters/vm' }
      - { $ref: '#/components/parameters/snapshot' }
      - { $ref: '#/components/parameters/path' }
      - { $ref: '#/components/parameters/zip' }
      - { $ref: '#/components/parameters/skip' }
      - { $ref: '#/components/parameters/into' }
      - { $ref: '#/components/parameters/prefix' }
    get:
      operationId: vm_snapshot_download
      x-from: members
      summary: Downloads a file or a folder from the snapshot
      responses:
        "200": { $ref: '#/components/responses/GuestDownload' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/snapshots/{snapshot}/remove:
    parameters:
      - { $ref: '#/components/parameters/vm' }
      - { $ref: '#/components/parameters/snapshot' }
    post:
      operationId: vm_snapshot_remove
      x-from: members
      summary: Starts a task that deletes the snapshot
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [id], properties: { id: { $ref: '#/components/schemas/TaskId' } } }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/snapshots/{snapshot}/revert:
    parameters:
      - { $ref: '#/components/parameters/vm' }
      - { $ref: '#/components/parameters/snapshot' }
    post:
      operationId: vm_revert
      x-from: members
      summary: Starts a task that reverts the VM to the snapshot. The "snapshot" in the result preserves the previous state
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [id], properties: { id: { $ref: '#/components/schemas/TaskId' }, grace_seconds: { type: integer, minimum: 0, maximum: 3600 } } }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/restore:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_restore_in_place
      x-from: members
      summary: Starts a task that restores the VM in place from one of its backups. The "snapshot" in the result preserves the previous state
      description: Both this node and the VM's node must have the `operate` permission, and must not be rented.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id, backup]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                backup: { type: string, description: The full ID of one of this VM's backups }
                accept_damage: { type: boolean, description: 'Restore the readable parts of a damaged backup. If anything is lost, the result has "damage", with "lost_bytes", "gaps" (each with "offset" and "bytes") and "lost_files" (uefi-vars, tpm-state)' }
                place: { type: string, description: The backup destination. Optional if the pool has only one }
                grace_seconds: { type: integer, minimum: 0, maximum: 3600 }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/encrypt:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_encrypt_plan
      x-from: members
      summary: Checks that the VM can be encrypted now, and returns an error with the reason if it cannot
      parameters:
        - { name: new_key, in: query, schema: { type: integer, enum: [0, 1] }, description: The same as in the POST request }
        - { name: sealed, in: query, schema: { type: integer, enum: [0, 1] }, description: The same as in the POST request }
      responses:
        "200":
          description: The requirements for encrypting the VM
          content:
            application/json:
              schema:
                type: object
                required: [schema, runs, snapshots, needed_bytes, free_bytes]
                properties:
                  schema: { type: integer }
                  runs: { type: boolean, description: The guest would be shut down during encryption }
                  snapshots: { type: integer }
                  needed_bytes: { type: integer, description: The estimated disk space required }
                  free_bytes: { type: integer, description: "Free disk space on the VM's node, excluding the reserve" }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: vm_encrypt
      x-from: members
      summary: Starts a task that encrypts the VM and its snapshots. In the result, "remains" lists data that may still be unencrypted or use the old key
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                grace_seconds: { type: integer, minimum: 0, maximum: 3600 }
                new_key: { type: boolean, description: Replace the key of an encrypted VM. A sealed VM stays sealed }
                sealed: { type: boolean, description: Seal the VM. Its machine must already be sealed }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/clone:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_clone
      x-from: members
      summary: Starts a task that clones the VM on its node. The new VM has the same ID as the task
      description: Also accepts the fields of vm_change, which apply to the new VM. The task's result contains "vm", with id, name, node and state.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              allOf: [{ type: object, properties: *vm_change_fields }]
              required: [id, name]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                name: { type: string }
                snapshot: { type: string, description: The snapshot to clone. Defaults to the VM's current state }
                accept_damage: { type: boolean, description: Continue without unreadable data that cannot be repaired }
                stopped: { type: boolean }
                allow_rented: { type: boolean, description: "Required if the original is on a rented machine, unless the pool has only rented machines" }
                assignment: { type: object, additionalProperties: true, description: A signature added by the node that receives the request. Clients should omit it }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/export:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_export
      x-from: members
      summary: Starts a task that prepares export files on the VM's node
      description: |
        The task's result contains "manifest". Download the files that it lists with task_file_get, and then remove
        them. The node removes them automatically after 15 minutes without a download. `ppn export` writes a tar archive
        of manifest.json and these files. The disk and TPM state of an encrypted VM remain encrypted. During the
        download, the disk is read from the snapshot "snapshot_id". If you delete that snapshot or encrypt the VM in the
        meantime, the download cannot complete.
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [id], properties: { id: { $ref: '#/components/schemas/TaskId' }, snapshot: { type: string }, accept_damage: { type: boolean, description: Continue without unreadable data that cannot be repaired } } }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/imports:
    post:
      operationId: vm_import
      x-from: members
      summary: Chooses a node and starts a task there that waits for export files or a disk. The new VM has the same ID as the task
      description: |
        Upload the files with task_file_put. The task fails if it receives no data for 15 minutes. This route also
        accepts the fields of vm_change, which apply to the new VM. The group, node, labels, LAN and emulation settings
        in the manifest are ignored. The task's result is the same as for vm_clone.

        An encrypted VM (manifest version 2) stays encrypted. Another node accepts it only from a machine that has
        `operate` and is not rented. An encrypted VM from another pool is accepted only while that pool's recovery
        phrase is loaded on the receiving node.

        An unencrypted VM stays unencrypted. If the pool encrypts new VMs, the request fails with `refused` unless it
        has `allow_unencrypted`. After the import, use vm_encrypt.

        If you pass `disk` and `name` instead of `manifest`, the only file is disk.raw, which contains the disk as the
        guest sees it.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              allOf: [{ type: object, properties: *vm_change_fields }]
              required: [id]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                manifest: { type: object, additionalProperties: true, description: The content of manifest.json }
                disk:
                  type: object
                  description: The disk to import. The defaults are the same as for a new VM
                  required: [size_bytes]
                  properties:
                    size_bytes: { type: integer, description: A multiple of 512 }
                    data_disks: { $ref: '#/components/schemas/DataDisks' }
                    data_disk_offsets: { type: array, items: { type: integer }, description: "Where each data disk starts in `disk.raw`, in ascending multiples of 1 GiB. Leave gaps for the disks to grow, and skip them when you upload" }
                    firmware: { type: string, enum: [bios, uefi] }
                    windows: { type: boolean }
                    tpm: { type: boolean }
                    encrypted: { type: boolean }
                name: { type: string, description: Defaults to the name in the manifest }
                stopped: { type: boolean }
                allow_rented: { type: boolean, description: Allow PPN to choose a rented machine for the VM }
                allow_unencrypted: { type: boolean, description: "With `manifest`: accept an unencrypted export although the pool encrypts new VMs" }
                dry_run: { type: boolean, description: 'Only validate the request, and return "node"' }
                assignment: { type: object, additionalProperties: true, description: A signature added by the node that receives the request. Clients should omit it }
      responses:
        "200":
          description: The task or, for a dry run, the chosen node
          content:
            application/json:
              schema:
                type: object
                required: [schema]
                properties:
                  schema: { type: integer, enum: [1] }
                  task: { $ref: '#/components/schemas/Task' }
                  node: { type: string }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backups:
    get:
      operationId: backups
      x-from: members
      summary: Lists the complete backups at a destination, oldest first
      description: |
        Like all backup routes, this route is available only to machines that have `operate` and are not rented. It runs
        restic, and can take several minutes. If the destination is a folder, restic runs on the machine that has the
        folder.
      parameters:
        - { name: place, in: query, schema: { type: string }, description: The backup destination's key or location. Optional if the pool has only one destination }
      responses:
        "200":
          description: The backups
          content:
            application/json:
              schema:
                type: object
                required: [schema, place, backups]
                properties:
                  schema: { type: integer, enum: [1] }
                  place: { type: string }
                  backups: { type: array, items: { $ref: '#/components/schemas/Backup' } }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: backup
      x-from: members
      summary: Starts a task that backs up a VM. The task runs on the same machine as restic
      description: |
        The task does not lock the VM. Its result contains "backup", with "id", "place", "time_unix_ms", "data_bytes"
        and "new_bytes".
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id, vm]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                vm: { type: string, description: The VM's name or ID }
                place: { type: string, description: The key or location of a known backup destination. Optional if the pool has only one }
                accept_damage: { type: boolean, description: Continue without unreadable data that cannot be repaired }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backups/{backup}/files:
    parameters:
      - { $ref: '#/components/parameters/backup' }
      - { $ref: '#/components/parameters/place' }
      - { $ref: '#/components/parameters/path' }
      - { $ref: '#/components/parameters/search' }
      - { $ref: '#/components/parameters/recursive' }
      - { $ref: '#/components/parameters/unreadable' }
      - { $ref: '#/components/parameters/wait' }
    get:
      operationId: backup_files
      x-from: members
      summary: Lists a folder in the backup. The first request can take several minutes
      responses:
        "200": { $ref: '#/components/responses/GuestFiles' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backups/{backup}/download:
    parameters:
      - { $ref: '#/components/parameters/backup' }
      - { $ref: '#/components/parameters/place' }
      - { $ref: '#/components/parameters/path' }
      - { $ref: '#/components/parameters/zip' }
      - { $ref: '#/components/parameters/skip' }
      - { $ref: '#/components/parameters/into' }
      - { $ref: '#/components/parameters/prefix' }
    get:
      operationId: backup_download
      x-from: members
      summary: Downloads a file or a folder from the backup
      responses:
        "200": { $ref: '#/components/responses/GuestDownload' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-phrase:
    post:
      operationId: backup_phrase_enrol
      summary: Allows a current recovery phrase of this pool to open all the pool's backup destinations
      description: Not available through the web UI or on a rented machine.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [certificate]
              properties:
                certificate: { type: string, description: "The public backup key, the public recovery key and two signatures, as 384 hex digits" }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
    put:
      operationId: backup_phrase_hold
      summary: Loads the backup key of any pool's recovery phrase on this node
      description: Call `PUT /v1/encryption/paper` first; both keys are discarded together. Not available through the web UI.
      requestBody:
        description: The secret backup key (32 bytes), which ppn derives from the phrase
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places:
    get:
      operationId: backup_places
      summary: Lists the pool's backup destinations
      responses:
        "200":
          description: The destinations
          content:
            application/json:
              schema:
                type: object
                required: [schema, node, places]
                properties:
                  schema: { type: integer, enum: [1] }
                  node: { type: string, description: This node }
                  places: { type: array, items: { $ref: '#/components/schemas/BackupDestination' } }
                  views: { type: array, description: "The open views, which are earlier states of buckets", items: { $ref: '#/components/schemas/BackupDestination' } }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: backup_place_add
      x-from: members
      summary: Opens or creates the repository at a backup destination, and adds it to the pool. For a known destination, replaces the keys
      description: |
        Fails with `exists` if the destination already has a repository whose password is required. If the destination
        is the `path` of a volume on a USB disk, the volume is mounted first.
        If `password` is omitted, PPN also tries any recovery phrase that is loaded on the machine that opens the destination.

        With `as_of_unix_ms`, this opens a read-only view of a versioned S3 bucket instead of adding a destination. Pass the view's
        `key` as `place` to the routes that list backups, read their files or restore them. Other routes fail with `read-only`,
        except that a `DELETE` closes the view. Omitted credentials are taken from the destination, or from its latest view.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [place]
              properties:
                place: { type: string, description: "The destination's location, as for `ppn backup --to`" }
                create: { type: boolean, description: Create a repository if none exists }
                create_bucket: { type: boolean, description: "With `create`, also create the S3 bucket if it does not exist. Otherwise that fails with `refused` and the cause `no-bucket`" }
                as_of_unix_ms: { type: integer, description: "The time of the view, which is rounded down to a second" }
                system_disk: { type: boolean, description: "Allow backups to a folder on the machine's own disk. If `create` is false, an existing repository there can be opened for restores without this flag" }
                password: { type: string, description: "Defaults to the stored password, or to a new one. Whitespace and a byte order mark are trimmed from the ends, unless they are part of the repository's password" }
                s3_key_id: { type: string, description: "If omitted, a known destination keeps its existing keys" }
                s3_secret: { type: string }
                s3_region: { type: string }
                smb_user: { type: string, description: 'USER or DOMAIN\USER. If omitted, a known destination keeps its existing user and password' }
                smb_password: { type: string }
                ca: { type: string, description: "A PEM certificate of at most 16 KiB, for an S3 server that uses its own certificate. If omitted, a known destination keeps its existing one" }
                ssh_key: { type: string, description: An OpenSSH private key without a passphrase }
                host_key: { type: string, description: "The server's key, as TYPE BASE64" }
      responses:
        "200":
          description: The destination
          content:
            application/json:
              schema:
                type: object
                required: [schema, place]
                properties:
                  schema: { type: integer, enum: [1] }
                  place: { $ref: '#/components/schemas/BackupDestination' }
                  created: { type: boolean, description: Nobody has viewed the destination's recovery sheet yet }
        default: { $ref: '#/components/responses/Failure' }
  /v1/usb-devices:
    get:
      operationId: usb_devices
      x-from: members
      summary: Lists a machine's USB devices
      parameters:
        - { name: node, in: query, schema: { type: string }, description: Defaults to this node }
      responses:
        "200":
          description: The devices. All strings are printable ASCII
          content:
            application/json:
              schema:
                type: object
                required: [schema, node, devices]
                properties:
                  schema: { type: integer, enum: [1] }
                  node: { type: string }
                  devices:
                    type: array
                    items:
                      type: object
                      required: [id, port, serial, name]
                      properties:
                        id: { type: string, description: "vendor:product" }
                        port: { type: string }
                        serial: { type: string }
                        name: { type: string }
                        vm: { type: string, description: The VM that the device is attached to }
                        vm_id: { type: string }
                        refusal: { type: string, description: Why the device cannot currently be attached to a VM }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/attach:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: attach
      x-from: members
      summary: Attaches a USB device on the VM's machine to the VM
      description: The request waits up to 15 s for QEMU, and `usb_devices` shows whether the guest has the device. The request is safe to repeat.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [device]
              properties:
                device: { type: string, description: "vendor:product, a port, a serial number, or a part of the name" }
            example: { device: "0529:0001" }
      responses:
        "200":
          description: The VM
          content:
            application/json:
              schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/detach:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: detach
      x-from: members
      summary: Detaches a USB device from a VM
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                device: { type: string, description: "The same as for attach. If omitted, all devices are detached" }
            example: { device: "0529:0001" }
      responses:
        "200":
          description: The VM
          content:
            application/json:
              schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/usb-disks:
    get:
      operationId: usb_disks
      x-from: members
      summary: Lists the USB disks and spare internal disks on the owner's machines. A request from another member returns only this machine's disks
      responses:
        "200":
          description: The disks
          content:
            application/json:
              schema:
                type: object
                required: [schema, silent, disks]
                properties:
                  schema: { type: integer, enum: [1] }
                  silent: { type: array, items: { type: string }, description: Machines that did not report their disks }
                  internal_disks: { type: array, items: { $ref: '#/components/schemas/UsbDisk' }, description: "Internal disks that are not used for anything other than backups, in the same format as `disks`" }
                  disks:
                    type: array
                    items: { $ref: '#/components/schemas/UsbDisk' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/nodes/{who}/format-usb-disk:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: usb_format
      x-from: members
      summary: Erases a listed disk, and creates a single ext4 partition on it
      description: |
        Fails with `not_found` if no listed disk currently has this ID. Fails with `refused` if the disk is in use or
        contains one of this pool's backup destinations.
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [disk], properties: { disk: { type: string, description: The disk's ID from /v1/usb-disks } } }
      responses:
        "200":
          description: The formatted disk, without `node`
          content:
            application/json:
              schema:
                type: object
                required: [schema]
                properties:
                  schema: { type: integer, enum: [1] }
                  disk: { $ref: '#/components/schemas/UsbDisk' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
    delete:
      operationId: backup_place_forget
      summary: Removes a backup destination and its password from the pool, without deleting the repository
      responses:
        "200":
          description: The destination has been removed
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}/verify:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
    post:
      operationId: backup_verify
      x-from: members
      summary: Starts a task that reads back a destination and repairs it
      description: The task fails with `corrupt` if a backup has lost data. Its result contains "place" and "verification".
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                share: { type: boolean, description: Read only the portion that the next weekly verification would read }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}/extend-locks:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
    post:
      operationId: backup_extend_locks
      summary: Starts a task that extends the object locks of all current backups in an S3 bucket
      description: This cannot be undone, and the provider charges for the storage until the locks expire. Locks that already last longer are not changed.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id, seconds]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                seconds: { type: integer, minimum: 86400, maximum: 316224000, description: How long from now the backups stay locked }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}/verify-limit:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
    post:
      operationId: backup_verify_limit
      summary: Sets how much the weekly verification may read from a destination
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                limit_bytes: { type: integer, nullable: true, minimum: 0, description: "0 turns it off, and null removes the limit. If omitted, the default applies" }
      responses:
        "200":
          description: The limit is stored
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}/expiry:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
    get:
      operationId: backup_expiry
      summary: Previews what an expiry would delete from an S3 destination
      parameters:
        - { name: trust_dates, in: query, schema: { type: boolean }, description: Do not check for forged backups }
      responses:
        "200":
          description: The preview
          content:
            application/json:
              schema: { $ref: '#/components/schemas/BackupExpiry' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}/expire:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
    post:
      operationId: backup_expire
      summary: Starts a task that deletes expired backups from an S3 destination, with a key that PPN does not store
      description: The task fails with `conflict` if "plan" is out of date. Its result contains "place", "expired_count" and "leftovers".
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id, plan, s3_key_id, s3_secret]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                plan: { type: string, description: From the preview }
                trust_dates: { type: boolean, description: As in the preview }
                s3_key_id: { type: string }
                s3_secret: { type: string }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}/repair:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
    post:
      operationId: backup_repair
      summary: Starts a task that repairs the known damage in an S3 destination, with a key that PPN does not store
      description: The task's result and errors are the same as for backup_verify.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id, s3_key_id, s3_secret]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                s3_key_id: { type: string }
                s3_secret: { type: string }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}/deletions/{id}:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
      - { name: id, in: path, required: true, schema: { type: string }, description: The ID of a removed VM }
    post:
      operationId: backup_delete
      summary: Deletes all of the VM's backups from the destination after seven days
      description: Fails with `conflict` if the VM is still in the pool. Repeating the request does not restart the wait.
      responses:
        "200":
          description: The deletion is pending
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: backup_keep
      summary: Cancels a pending deletion
      responses:
        "200":
          description: The backups are kept
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-key-files/{id}:
    parameters:
      - { name: id, in: path, required: true, schema: { type: string }, description: A destination's `ssh_key_id` }
    delete:
      operationId: backup_key_erased
      summary: Records that the client has erased its copy of a destination's SSH key
      description: In a pool with encryption, the problem `backup-secrets` stays until this is recorded.
      responses:
        "200":
          description: It is recorded
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}/loss:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
    delete:
      operationId: backup_loss_dismiss
      summary: Stops reporting a destination's `loss`. The destination is not changed
      responses:
        "200":
          description: The loss is dismissed
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-places/{key}/page:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string } }
    post:
      operationId: backup_place_page
      summary: Returns the secrets for accessing a backup destination. No other route returns them
      responses:
        "200":
          description: The contents of the recovery sheet
          content:
            application/json:
              schema:
                type: object
                required: [schema, pool, place, password, pool_id, guest_range, s3_key_id, s3_secret, s3_region, ca]
                properties:
                  schema: { type: integer, enum: [1] }
                  pool: { type: string }
                  pool_id: { type: string }
                  guest_range: { type: string }
                  place: { $ref: '#/components/schemas/BackupDestination' }
                  password: { type: string }
                  s3_key_id: { type: string }
                  s3_secret: { type: string }
                  s3_region: { type: string }
                  ca: { type: string }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/increment:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_increment
      x-from: members
      summary: Used between nodes during a backup (see docs/internals/backups.md). Not available to users
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [question], properties: { question: { type: object, additionalProperties: true } } }
      responses:
        "200":
          description: The progress of the current round
          content:
            application/json:
              schema:
                type: object
                required: [schema]
                properties:
                  schema: { type: integer, enum: [1] }
                  state: { type: string, enum: [working, ready, unknown-point] }
                  point: { type: string }
                  manifest: { type: object, additionalProperties: true }
                  stream: { type: boolean }
                  pack: { type: boolean }
                  accepted: { type: string, description: The damage that was accepted }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-errands:
    post:
      operationId: backup_errand
      x-from: members
      summary: Used between nodes to read a backup from a folder on this machine (see docs/internals/backups.md). Not available to users
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [errand, verb, place]
              properties:
                errand: { type: string, format: uuid }
                verb: { type: string, enum: [list, describe, dump, serve, check, end] }
                resumable: { type: boolean }
                overlay: { type: boolean }
                skip_pieces: { type: integer }
                place: { type: string }
                backup: { type: string }
      responses:
        "200":
          description: The progress of the operation
          content:
            application/json:
              schema:
                type: object
                required: [schema, state]
                properties:
                  schema: { type: integer, enum: [1] }
                  state: { type: string, enum: [begun, working, ready, ended] }
                  done_bytes: { type: integer }
                  total_bytes: { type: integer }
                  queued: { type: boolean }
                  answer: { type: object, additionalProperties: true, description: "The result, which depends on the verb" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/pool-restores/preview:
    post:
      operationId: pool_restore_preview
      x-from: local
      summary: Lists what pool_restore would and would not restore, without changing anything
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PoolRestore' }
      responses:
        "200":
          description: The plan, which contains no secrets
          content:
            application/json:
              schema:
                type: object
                required: [schema, place, items]
                properties:
                  schema: { type: integer, enum: [1] }
                  place: { type: string }
                  settings:
                    type: object
                    description: The origin of the settings. Omitted if the destination has no verified settings from another pool
                    required: [backup, pool, pool_id, writer, time_unix_ms]
                    properties:
                      backup: { type: string, description: The ID of the backup that contains them }
                      pool: { type: string }
                      pool_id: { type: string, description: The recovery sheet shows its first 32 digits }
                      guest_range: { type: string }
                      phrase_verified: { type: boolean, description: "The recovery phrase that was entered on this node opens the keys in these settings. A stolen machine can forge this, so also check `pool_id`" }
                      writer: { type: string, description: The machine that signed them }
                      time_unix_ms: { type: integer }
                  items: { type: array, items: { $ref: '#/components/schemas/RestoreItem' } }
        default: { $ref: '#/components/responses/Failure' }

  /v1/pool-restores:
    post:
      operationId: pool_restore
      x-from: local
      summary: Starts a `restore-all` task, which restores the missing VMs and another pool's settings
      description: |
        The body also needs the task's `id`. The task attempts every ready item, and fails at the end if any of them
        failed. In both cases, its result has the same fields as the preview, with each item's final state.
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PoolRestore' }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }

  /v1/restores:
    post:
      operationId: vm_restore
      x-from: members
      summary: Starts a task that creates a VM from a backup, on one of the owner's machines. The new VM has the same ID as the task
      description: |
        Also accepts the fields of vm_change, which apply to the new VM. The task's result is the same as for vm_clone.
        If the original VM had published ports, the result lists them in "old_ports", for example "8080:80/tcp
        example.org". They are not published for the new VM. An encrypted VM requires its key, as for vm_import.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              allOf: [{ type: object, properties: *vm_change_fields }]
              required: [id, backup]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                backup: { type: string, description: The backup's full ID }
                accept_damage: { type: boolean, description: 'Restore the readable parts of a damaged backup. If anything is lost, the result has "damage", with "lost_bytes", "gaps" (each with "offset" and "bytes") and "lost_files" (uefi-vars, tpm-state)' }
                place: { type: string, description: The backup destination. Optional if the pool has only one }
                name: { type: string, description: "Defaults to the original name, or to NAME-restored if that name is taken" }
                stopped: { type: boolean }
                unique: { type: boolean, description: Use a new MAC address and SMBIOS UUID even if the original is gone }
                as_it_was: { type: boolean, description: Leave the VM stopped if the original was stopped at the time of the backup }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/proofs:
    post:
      operationId: backup_prove
      x-from: members
      summary: Starts a restore test, a task that boots a temporary VM from the latest backup without a network, and then discards that VM
      description: |
        The task fails with `corrupt` if the backup is damaged or does not boot. Its result contains "backup", "boot_s",
        "sign", "verified_bytes" and "data_bytes". After the boot, it verifies all the data in the backup.
        If no machine can boot the backup, a `no_candidate` error gives the reason.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [id, vm]
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                vm: { type: string, description: The VM's name or ID }
                place: { type: string, description: "Defaults to the schedule's backup destination, or to the pool's only destination" }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/backup-schedule:
    get:
      operationId: backup_schedule
      summary: Returns the backup schedule, and each VM's last backup and restore test, without contacting a destination
      responses:
        "200":
          description: A time of 0 means never. Each note describes a problem, or is empty if there is none
          content:
            application/json:
              schema:
                type: object
                required: [schema, schedule, vms]
                properties:
                  schema: { type: integer, enum: [1] }
                  schedule:
                    type: object
                    nullable: true
                    required: [place, every, at, keep, prove_every, next_unix_ms, runner, retention_note]
                    properties:
                      place: { type: string }
                      every: { type: string }
                      at: { type: string }
                      keep: { type: string }
                      prove_every: { type: string }
                      since_unix_ms: { type: integer }
                      next_unix_ms: { type: integer }
                      runner: { type: string, description: "The node that runs the backups, or empty if no such node is online" }
                      retention_note: { type: string }
                      retention_note_advice: { $ref: '#/components/schemas/Advice' }
                      other_place: { type: string, description: "The second disk in a rotation, or empty if there is none" }
                      second_place: { type: string, description: "A second destination that also receives every scheduled backup, or empty if there is none" }
                      obstacles:
                        type: array
                        description: The scheduled destinations that get no backups at present. Disks in rotation count as one
                        items:
                          type: object
                          required: [place, reason, note]
                          properties:
                            place: { type: string }
                            reason: { type: string, enum: [unknown, machine-gone, no-runner, unavailable, full], description: As in the problem `backups-stopped` }
                            note: { type: string }
                            note_advice: { $ref: '#/components/schemas/Advice' }
                      spare_places: { type: array, items: { type: string }, description: Folders alongside `place` that receive backups while it is unavailable. They keep all their backups }
                      runner_outdated: { type: boolean, deprecated: true, description: "Always false. The problem `version-too-old` reports a machine that is too old" }
                      present_place: { type: string, description: Whichever of these destinations was available most recently }
                      waiting:
                        type: object
                        nullable: true
                        description: A shorter retention policy that has not yet taken effect
                        required: [every, keep, by, due_unix_ms]
                        properties:
                          every: { type: string }
                          keep: { type: string }
                          by: { type: string, description: "The device, or node running 0.3, that requested the change" }
                          asked_unix_ms: { type: integer }
                          due_unix_ms: { type: integer, description: When the change takes effect. It is delayed if the runner is switched off in the meantime }
                  vms:
                    type: array
                    items:
                      type: object
                      required: [id, name, no_backup, backup_unix_ms, backup_note, proof_unix_ms, proof_boot_s, proof_sign, proof_note]
                      properties:
                        id: { type: string }
                        name: { type: string }
                        no_backup: { type: boolean, description: Set this field with vm_change }
                        backup_unix_ms: { type: integer }
                        backup_note: { type: string }
                        proof_unix_ms: { type: integer }
                        proof_boot_s: { type: integer }
                        proof_verified_bytes: { type: integer, description: How much data the last successful restore test verified }
                        proof_data_bytes: { type: integer, description: "The amount of data in that backup, or 0 if unknown" }
                        proof_sign: { type: string, enum: [none, disk, login, cloud-init, app] }
                        proof_note: { type: string }
                        backup_note_advice: { $ref: '#/components/schemas/Advice' }
                        proof_note_advice: { $ref: '#/components/schemas/Advice' }
                        second_backup_unix_ms: { type: integer, description: "The time of the VM's last backup to the second destination, or 0 if there is none" }
                        has_backups: { type: boolean, description: "The VM has been backed up, even if its backups are damaged or suspect" }
                        on_hold: { type: boolean, description: "None of the app's backups is deleted, because it reported `mass-change` or `files-damaged`" }
                        thinning_unix_ms: { type: integer, description: "For a VM that was added back to the schedule, when PPN will start deleting its old backups" }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: backup_schedule_set
      summary: Creates or changes the backup schedule. Omitted fields keep their values
      description: >
        If the request comes from a device, any change that would delete backups sooner is delayed by seven days. A
        request with `keep`, `every` or a new `place` replaces the pending change, so you can cancel that change by
        sending the current `keep` value.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                place: { type: string, description: A known backup destination }
                other_place: { type: string, description: "Another folder on the same machine, used while `place` is unavailable. An empty string or a new `place` clears it" }
                second_place: { type: string, description: "Another known destination that also receives every scheduled backup, or empty for none" }
                second_may_be_missing: { type: boolean, description: "Accepts a `second_place` that the pool does not have yet. It is reported as a problem until it is added" }
                every: { type: string, description: "`hour`, `day`, `week`, or an interval such as 6h, 2d or 4w. Initially `day`" }
                at: { type: string, description: "The time of day in the pool's time zone, or in the runner's if the pool has none. Initially 03:00" }
                keep: { type: string, description: "The retention policy, or `all`. Initially the previous schedule's policy, or 7d,4w,12m if there was none" }
                prove_every: { type: string, description: "The interval between restore tests, in the same format as `every`, or `never`. Initially `week`" }
      responses:
        "200":
          description: The change has been saved
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: backup_schedule_off
      summary: Turns the backup schedule off, and keeps all existing backups
      responses:
        "200":
          description: The change has been saved
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Empty' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/move:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_move
      summary: Plans a move to another node, and starts the task on the VM's node
      description: |
        A move that requires a restart fails with `conflict` unless you allow the restart. The errors `no_candidate` and
        `refused` explain why no node can accept the VM. Retry after `busy`, because a node that has just restarted may
        not yet know which other nodes are online. The task's result contains "target", "way" (the method actually used)
        and, after a live move, "paused_ms". Repeating the request with the same `id` returns the same task, until the
        VM is moved again.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                id: { $ref: '#/components/schemas/TaskId' }
                node: { type: string, description: "The target's name, fingerprint or ID. If omitted, PPN chooses the target" }
                dry_run: { type: boolean, description: Return only the plan. No `id` is required }
                allow_restart: { type: boolean, description: "Allow the guest to be restarted, including after three failed attempts at a live move" }
                allow_rented: { type: boolean, description: Allow PPN to choose a rented machine for a VM that is on one of the owner's machines }
                allow_usb_loss: { type: boolean, description: Allow the VM to leave its USB devices behind }
                accept_damage: { type: boolean, description: Continue without unreadable data that cannot be repaired }
                restart: { type: boolean, description: Restart the VM instead of moving it live. Implies `allow_restart` }
      responses:
        "200":
          description: The task (omitted for a dry run) and the plan (omitted if the task already existed)
          content:
            application/json:
              schema:
                type: object
                required: [schema]
                properties:
                  schema: { type: integer, enum: [1] }
                  task: { $ref: '#/components/schemas/Task' }
                  plan:
                    type: object
                    required: [vm, from, to, way, why, disk_bytes, image_bytes, memory_bytes, notes]
                    properties:
                      vm: { type: string }
                      from: { type: string }
                      to: { type: string }
                      way: { type: string, enum: [live, restart, stopped] }
                      why: { type: string, nullable: true, description: Why the move requires a restart }
                      to_rented: { type: boolean, description: The VM moves from one of the owner's machines to a rented machine }
                      loses_usb: { type: boolean, description: The VM uses a USB device on its current machine }
                      disk_bytes: { type: integer }
                      image_bytes: { type: integer, description: 0 if the target already has the image }
                      memory_bytes: { type: integer, description: 0 unless the move is live }
                      notes: { type: array, items: { type: string }, description: How the move affects the VM's ports and domains }
                      notes_advice: { type: array, items: { $ref: '#/components/schemas/Advice' }, description: Advice for the note at the same index. This array may be shorter than `notes` }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/logs:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_logs
      x-from: members
      summary: Returns the VM's serial output
      parameters:
        - { name: follow, in: query, schema: { type: boolean }, description: Keep sending new output }
        - { name: tail, in: query, schema: { type: integer }, description: Return only this many lines from the end }
      responses:
        "200":
          description: The raw bytes that the guest wrote
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/console:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_console
      x-from: members
      summary: Connects to the VM's serial console
      responses:
        "101": { description: "A raw byte stream in each direction. Send the headers `Connection: Upgrade` and `Upgrade: ppn-console`" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/screen:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_screen
      x-from: members
      summary: Connects to the VM's screen, keyboard and mouse
      description: The streams carry RFB 3.8 without a password. Up to 4 viewers can share a screen. Connections close when the VM stops or moves, or when its node restarts.
      responses:
        "101": { description: "A raw byte stream in each direction. Send the headers `Connection: Upgrade` and `Upgrade: ppn-console`" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/notes:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_notes
      x-from: local
      summary: Returns users' notes about a VM, even while it is down
      description: Fails with `unauthorized` on a node that is rented or does not have the `operate` permission.
      responses:
        "200": { $ref: '#/components/responses/Notes' }
        default: { $ref: '#/components/responses/Failure' }
    put:
      operationId: vm_notes_set
      x-from: local
      summary: Replaces the notes about a VM
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [notes], properties: { notes: { type: string, description: Plain text of at most 8192 bytes. An empty string clears the notes } } }
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/keyboard:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: keyboard
      x-from: local
      summary: Returns the keyboard layout recorded for the guest, and the keys that type each character on its screen
      responses:
        "200":
          description: The layout
          content:
            application/json:
              schema:
                type: object
                required: [schema, layout, layouts, keys]
                properties:
                  schema: { type: integer, enum: [1] }
                  layout: { type: string, description: "Defaults to `us` for a guest with cloud-init, and otherwise to `other`, which has the same keys as `us`" }
                  layouts:
                    type: array
                    items: { type: object, required: [name, title], properties: { name: { type: string }, title: { type: string } } }
                  keys:
                    type: object
                    description: The keystrokes for each character. A keystroke lists the keys that are pressed together, as scancodes for QEMU's extended key event in RFB
                    additionalProperties: { type: array, items: { type: array, items: { type: integer } } }
        default: { $ref: '#/components/responses/Failure' }
    put:
      operationId: keyboard_set
      x-from: local
      summary: Records which keyboard layout the guest uses, without changing anything in the guest
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [layout], properties: { layout: { type: string, description: "A name from `layouts`, or empty for the default" } } }
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/login:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_login
      x-from: members
      summary: Issues an SSH certificate that lets the owner of a key log in to the VM
      description: Fails with `conflict` for a VM that was converted from the format of 0.1.0, because it does not accept these certificates.
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [public_key], properties: { public_key: { type: string, description: "A single line, such as ssh-ed25519 AAAA..." } } }
      responses:
        "200":
          description: The certificate, which is valid for one day
          content:
            application/json:
              schema:
                type: object
                required: [schema, id, user, host_key, certificate]
                properties:
                  schema: { type: integer, enum: [1] }
                  id: { type: string }
                  user: { type: string }
                  host_key: { type: string }
                  certificate: { type: string }
                  no_cloud_init: { type: boolean, description: "The guest ignored its cloud-init seed, so it does not accept the certificate." }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/ssh:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_ssh
      x-from: members
      summary: Connects to the VM's SSH server
      responses:
        "101": { description: "A raw byte stream in each direction. Send the headers `Connection: Upgrade` and `Upgrade: ppn-console`" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/channel:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    get:
      operationId: vm_channel
      x-from: members
      summary: Connects to the VM's channel port, which accepts one client at a time
      responses:
        "101": { description: "A raw byte stream in each direction. Send the headers `Connection: Upgrade` and `Upgrade: ppn-console`" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vms/{vm}/ports:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: vm_publish
      x-from: local
      summary: Publishes a port of the VM, or a domain
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                domain: { type: string, description: "A domain to publish instead of a port. For this name, the node forwards ports 443 and 80 to the same ports on the VM" }
                internal: { type: boolean, description: "With `true`, only the office and permitted devices can open the domain. The node then forwards only ACME challenges, to port 402 of the VM, and port 443 is published in the office. `false` makes the domain public. By default, it is internal if the VM's domains are, and otherwise public" }
                port: { type: integer, minimum: 1, maximum: 65535, description: The port that clients connect to }
                vm_port: { type: integer, minimum: 1, maximum: 65535, description: The port that the VM listens on. Defaults to `port` }
                protocol: { type: string, enum: [tcp, udp], default: tcp }
                node: { type: string, description: "The node that accepts connections at its own addresses. By default, a port uses an address on the same network as the VM's node, and a domain uses the only node with a public address" }
                replace: { type: boolean, default: false, description: "Allow the port to lead to a different `vm_port` than it does now. Otherwise such a request fails with `conflict` and the `cause_code` `port-published`. Repeating a request is always allowed" }
      responses:
        "200":
          description: Where the port or domain is reachable
          content:
            application/json:
              schema: { type: object, required: [schema, port], properties: { schema: { type: integer, enum: [1] }, port: { $ref: '#/components/schemas/Port' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: vm_unpublish
      x-from: members
      summary: Unpublishes a port or domain, whichever node serves it
      parameters:
        - { name: port, in: query, schema: { type: integer } }
        - { name: domain, in: query, schema: { type: string } }
        - { name: protocol, in: query, schema: { type: string, enum: [tcp, udp], default: tcp } }
      responses:
        "200":
          description: Closed
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/ports/preview:
    post:
      operationId: port_preview
      x-from: local
      summary: Checks whether a port or domain could be published
      description: Does not change or reserve anything. The VM does not have to exist yet.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                domain: { type: string, description: "This and the next five fields are the same as for publishing" }
                internal: { type: boolean }
                port: { type: integer, minimum: 1, maximum: 65535 }
                vm_port: { type: integer, minimum: 1, maximum: 65535 }
                protocol: { type: string, enum: [tcp, udp], default: tcp }
                node: { type: string }
                vm_id: { type: string, description: "The VM's ID, if it exists" }
                vm_node: { type: string, description: "The node that runs the VM, or would run it. Required for a port without `node`" }
                closing:
                  type: array
                  description: The ports that will be unpublished first
                  items: { type: object, properties: { vm_id: { type: string }, domain: { type: string }, port: { type: integer }, protocol: { type: string } } }
      responses:
        "200":
          description: The port or domain could be published
          content:
            application/json:
              schema: { type: object, required: [schema, node], properties: { schema: { type: integer, enum: [1] }, node: { type: string, description: "The node that would accept the connections, or empty for an address on the LAN" } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/ports:
    get:
      operationId: ports
      x-from: local
      summary: Lists published ports
      responses:
        "200":
          description: The ports of all VMs that this machine may manage, and the ports that it serves
          content:
            application/json:
              schema: { type: object, required: [schema, ports], properties: { schema: { type: integer, enum: [1] }, ports: { type: array, items: { $ref: '#/components/schemas/Port' } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/trash:
    get:
      operationId: trash
      x-from: local
      summary: Lists the VMs in the trash, which have been removed but still have their disks
      responses:
        "200":
          description: The VMs on all nodes
          content:
            application/json:
              schema: { type: object, required: [schema, vms], properties: { schema: { type: integer, enum: [1] }, vms: { type: array, items: { $ref: '#/components/schemas/Vm' } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/trash/{vm}:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    delete:
      operationId: trash_purge
      x-from: members
      summary: Permanently deletes the disk of a VM in the trash
      parameters:
        - { name: node, in: query, schema: { type: string }, description: The node whose trash contains the VM }
      responses:
        "200":
          description: Deleted
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/trash/{vm}/restore:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: trash_restore
      x-from: members
      summary: Restores a VM from the trash, leaving it stopped
      description: >-
        Fails with `exists` if the name is used by another VM or by a request in progress. A disk that is shared with a replica
        or a VM is copied first. If that takes more than five seconds, the response has `task`, and `vm` is still in the trash.
        The task's result then has the restored `vm`.
      parameters:
        - { name: node, in: query, schema: { type: string }, description: The node whose trash contains the VM }
      requestBody:
        content:
          application/json:
            schema: { type: object, properties: { name: { type: string, description: A new name } } }
      responses:
        "200":
          description: The VM
          content:
            application/json:
              schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' }, task: { $ref: '#/components/schemas/Task' }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/trash/{vm}/unpin:
    parameters:
      - { $ref: '#/components/parameters/vm' }
    post:
      operationId: trash_unpin
      x-from: members
      summary: Accepts a disk that has gone back in time, and lets its newer state expire
      description: >-
        `vm` is the trash entry that contains the newer state, and whose `rewound_vm` identifies the VM. The entry then expires
        after a week, and the `disk-rewound` problem is resolved. Fails with `conflict` for any other entry.
      parameters:
        - { name: node, in: query, schema: { type: string }, description: The node whose trash contains the VM }
      responses:
        "200":
          description: Unpinned
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/host/vms-off:
    post:
      operationId: vms_off
      x-from: local
      summary: Shuts down all VMs on this machine. They start again the next time ppn-node starts
      responses:
        "200":
          description: All the VMs are off
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/placement:
    post:
      operationId: placement
      x-from: local
      summary: Shows where a VM would be placed, and why other nodes would not be chosen
      requestBody:
        content:
          application/json:
            schema: { allOf: [{ $ref: '#/components/schemas/Run' }, { type: object, properties: { planned: { $ref: '#/components/schemas/Planned' } } }] }
      responses:
        "200":
          description: Suitable nodes, best first, followed by unsuitable nodes
          content:
            application/json:
              schema: { type: object, required: [schema, nodes], properties: { schema: { type: integer, enum: [1] }, nodes: { type: array, items: { $ref: '#/components/schemas/Row' } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/joins:
    get:
      operationId: joins
      x-from: local
      summary: Lists the machines that are asking to join
      responses:
        "200":
          description: The pending requests
          content:
            application/json:
              schema: { type: object, required: [schema, joins], properties: { schema: { type: integer, enum: [1] }, joins: { type: array, items: { $ref: '#/components/schemas/Join' } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/joins/{who}/admit:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: join_admit
      x-from: local
      summary: Admits a machine (needs the admin key)
      description: If the request to join has `outside`, it is refused unless you give `rights`
      requestBody:
        content:
          application/json:
            schema: { type: object, properties: { relay: { type: boolean, default: false, description: Grant the `relay` permission in addition to the others }, replaces: { type: string, description: "The name or fingerprint of the machine's previous identity, or of the machine that it replaces. It inherits that machine's VMs. If that machine is offline, it is also revoked, so first check `only_there` of /v1/what-if/{who}" }, rights: { $ref: '#/components/schemas/Rights' }, lease_seconds: { type: integer, minimum: 1, maximum: 315360000, description: "How long the membership lasts unless `ppn seal` renews it. If omitted, it never expires" }, labels: { $ref: '#/components/schemas/Labels' } } }
      responses:
        "200":
          description: Admitted
          content:
            application/json:
              schema:
                type: object
                required: [schema, node]
                properties:
                  schema: { type: integer, enum: [1] }
                  node: { $ref: '#/components/schemas/Member' }
                  replaced:
                    type: object
                    description: The machine that `replaces` named. If it is not revoked, it is the problem `node-replaced` until you revoke it
                    required: [id, name, revoked]
                    properties:
                      id: { type: string }
                      fingerprint: { type: string }
                      name: { type: string }
                      revoked: { type: boolean }
                      reason: { type: string, description: Why it is not revoked }
        default: { $ref: '#/components/responses/Failure' }
  /v1/joins/{who}/deny:
    parameters:
      - { $ref: '#/components/parameters/who' }
    post:
      operationId: join_deny
      x-from: local
      summary: Rejects a machine's request to join (needs the admin key)
      responses:
        "200":
          description: Denied
          content:
            application/json:
              schema: { type: object, required: [schema, node], properties: { schema: { type: integer, enum: [1] }, node: { $ref: '#/components/schemas/Member' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/invites:
    post:
      operationId: invite
      x-from: local
      summary: Creates an invite token (needs the admin key)
      requestBody:
        content:
          application/json:
            schema: { type: object, properties: { own: { type: boolean, default: false, description: "The machines are your own, wherever they are. Without this or `rented` in `rights`, a machine outside the office waits for approval" }, uses: { type: integer, minimum: 1, maximum: 1024, default: 1 }, ttl_seconds: { type: integer, minimum: 1, maximum: 2592000, default: 3600 }, rights: { $ref: '#/components/schemas/Rights' }, lease_seconds: { type: integer, minimum: 1, maximum: 315360000, description: "How long the membership lasts unless `ppn seal` renews it. If omitted, it never expires" }, labels: { $ref: '#/components/schemas/Labels' } } }
      responses:
        "200":
          description: The token, shown once
          content:
            application/json:
              schema: { type: object, required: [schema, id, token, uses, expires_unix_ms], properties: { schema: { type: integer }, id: { type: string, description: "The fingerprint of the invite's key, as shown by `ppn invites` and in the admission log" }, token: { type: string }, uses: { type: integer }, expires_unix_ms: { type: integer } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/labels:
    patch:
      operationId: labels
      x-from: local
      summary: Sets labels on this node. A null value removes a label
      requestBody:
        content:
          application/json:
            schema: { type: object, minProperties: 1, maxProperties: 16, additionalProperties: { type: string, nullable: true } }
      responses:
        "200":
          description: Changed
          content:
            application/json:
              schema: { type: object, properties: { schema: { type: integer }, node: { $ref: '#/components/schemas/Member' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/rekey:
    post:
      operationId: rekey
      x-from: local
      summary: Replaces this node's WireGuard key
      responses:
        "200":
          description: The new key is in the admission log. The network interface switches to it one second later
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/leave:
    post:
      operationId: leave
      x-from: local
      summary: Notifies the other members that this node is leaving
      responses:
        "200":
          description: The node has left
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/log:
    get:
      operationId: log
      x-from: local
      summary: Returns the signed admission log
      responses:
        "200":
          description: The entries, with parents before their children
          content:
            application/json:
              schema: { type: object, required: [schema, entries], properties: { schema: { type: integer }, entries: { type: array, items: { $ref: '#/components/schemas/Entry' } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/log/export:
    get:
      operationId: log_export
      x-from: local
      summary: Exports the signed log entries in binary form
      responses:
        "200":
          description: See docs/internals/PROTOCOL.md
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
        default: { $ref: '#/components/responses/Failure' }
  /v1/admin-key:
    post:
      operationId: admin_key
      x-from: local
      summary: Creates an admin key on this node, unless it already has one
      description: The key has no authority until it is added to the admission log. Refused on a member that is rented or does not have the `operate` permission. A node that is waiting to join is judged by the permissions that it had before, if any.
      responses:
        "200":
          description: The key
          content:
            application/json:
              schema:
                type: object
                required: [schema, key]
                properties:
                  schema: { type: integer }
                  key: { type: string, description: The public key in hex }
                  wg_key: { type: string, description: "This node's public WireGuard key in hex, which an admission of the node must name" }
        default: { $ref: '#/components/responses/Failure' }
  /v1/log/latest:
    post:
      operationId: log_latest
      x-from: local
      summary: Waits until this node has compared its admission log with another member's at least once since starting
      description: This node's admin key does not sign anything until the logs have been compared. The request is refused if no other member is reached within 8 seconds.
      parameters:
        - { name: force, in: query, schema: { type: boolean }, description: "Treat this node's log as the latest, because no other member remains" }
      responses:
        "200":
          description: This node's log is up to date
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/log/entries:
    post:
      operationId: log_submit
      x-from: local
      summary: Submits signed entries
      requestBody:
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200":
          description: Accepted
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Signed' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/images:
    get:
      operationId: images
      x-from: local
      summary: Lists all images
      responses:
        "200":
          description: The images on all online nodes
          content:
            application/json:
              schema: { type: object, required: [schema, images], properties: { schema: { type: integer, enum: [1] }, images: { type: array, items: { $ref: '#/components/schemas/Image' } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/images/{image}:
    parameters:
      - { $ref: '#/components/parameters/image' }
    put:
      operationId: image_put
      x-from: local
      summary: Adds an image from the file in the request body
      description: |
        Accepts qcow2 and raw images. `ppn image add` converts other formats. A file in another format may be refused
        with `Connection: close` while the body is still being sent.
      parameters:
        - { name: sha256, in: query, schema: { type: string }, description: The checksum that the file must match }
        - { name: firmware, in: query, schema: { type: string, enum: [bios, uefi] }, description: "Defaults to the stored setting, or is detected from the disk if there is none" }
        - { name: boot, in: query, schema: { type: string, enum: [unchecked] }, description: Accept a disk that does not appear to be bootable }
      requestBody:
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200":
          description: Progress lines, followed by `image` or `error`
          content:
            application/x-ndjson:
              schema: { $ref: '#/components/schemas/Line' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: image_remove
      x-from: local
      summary: Removes an image from this node
      responses:
        "200":
          description: Removed
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/images/{image}/fetch:
    parameters:
      - { $ref: '#/components/parameters/image' }
    post:
      operationId: image_fetch
      x-from: local
      summary: Copies an image from another node to this node
      description: The transfer resumes after a dropped connection or a restart of the other node, and fails after 10 minutes without progress. A repeated request continues where the previous one stopped.
      responses:
        "200":
          description: Progress lines, followed by `image` or `error`
          content:
            application/x-ndjson:
              schema: { $ref: '#/components/schemas/Line' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/images/{image}/share:
    parameters:
      - { $ref: '#/components/parameters/image' }
    post:
      operationId: image_share
      x-from: local
      summary: Allows a rented machine to download an image
      description: This cannot be undone. Fails with `unauthorized` on a node that is rented or does not have the `operate` permission.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [node]
              properties:
                node: { type: string, description: The name of the rented machine }
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/tasks:
    get:
      operationId: tasks
      x-from: members
      summary: Lists the pool's tasks that this node may see. Each node keeps its last 100 finished tasks, or up to 512 if they are less than a day old
      parameters:
        - { name: node, in: query, schema: { type: string }, description: "Query only the node with this name, fingerprint or ID" }
        - { name: unfinished, in: query, schema: { type: boolean }, description: Omit finished tasks }
      responses:
        "200":
          description: The tasks, and the names of the nodes that did not answer
          content:
            application/json:
              schema: { type: object, required: [schema, tasks, silent], properties: { schema: { type: integer, enum: [1] }, tasks: { type: array, items: { $ref: '#/components/schemas/Task' } }, silent: { type: array, items: { type: string } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/tasks/{task}:
    parameters:
      - { name: task, in: path, required: true, schema: { $ref: '#/components/schemas/TaskId' } }
    get:
      operationId: task
      x-from: members
      summary: Returns a task from any node
      parameters:
        - { name: node, in: query, schema: { type: string }, description: "Query only the node with this name, fingerprint or ID" }
        - { name: follow, in: query, schema: { type: boolean }, description: 'Stream lines (application/x-ndjson) that each contain "task". A line is sent immediately, after changes, and when the task finishes' }
      responses:
        "200":
          description: The task. With `follow`, one line for each change
          content:
            application/json:
              schema:
                type: object
                required: [schema, task]
                properties:
                  schema: { type: integer, enum: [1] }
                  task: { $ref: '#/components/schemas/Task' }
            application/x-ndjson:
              schema: { type: object, properties: { task: { $ref: '#/components/schemas/Task' }, error: { $ref: '#/components/schemas/Error' } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/alerts:
    get:
      operationId: alerts
      x-from: local
      summary: Lists the alert channels, without their secrets
      responses:
        "200":
          description: The channels. A channel that is not shared with this node has only `name` and `private`
          content:
            application/json:
              schema:
                type: object
                required: [schema, alerts, trusted_count, untrusted]
                properties:
                  schema: { type: integer, enum: [1] }
                  trusted_count: { type: integer, description: The number of members that receive private channels }
                  untrusted: { type: array, items: { type: string }, description: The names of the members that do not receive private channels }
                  conditions: { type: array, items: { type: object, properties: { kind: { type: string }, name: { type: string } } }, description: The conditions that this node would report if they persisted. They are listed even if there is no channel }
                  alerts:
                    type: array
                    items:
                      type: object
                      required: [name, private]
                      properties:
                        name: { type: string }
                        private: { type: boolean }
                        type: { type: string, enum: [mail, ntfy, webhook] }
                        where: { type: string, description: "The recipient and server, in human-readable form" }
                        silent_after_s: { type: integer }
                        last_try: { type: object, required: [unix_ms, node, error], properties: { unix_ms: { type: integer }, node: { type: string }, error: { type: string, description: Empty after a successful attempt } } }
                        open: { type: array, items: { type: object, required: [kind, name, text], properties: { kind: { type: string }, name: { type: string }, text: { type: string }, told_unix_ms: { type: integer } } }, description: Alerts that have been sent and are not yet resolved }
        default: { $ref: '#/components/responses/Failure' }
  /v1/alerts/{channel}:
    parameters:
      - { name: channel, in: path, required: true, schema: { type: string }, description: "The channel name, made up of lowercase letters, digits and hyphens" }
    put:
      operationId: alert_add
      x-from: local
      summary: Adds an alert channel for the whole pool. This node must have `operate` and not be rented. Fails with 409 if the name is taken
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [channel]
              properties:
                private: { type: boolean, description: "Share the channel only with nodes that have `operate` and are not rented. Mail with a password is always private, unless you set `allow_rented`" }
                allow_rented: { type: boolean, description: "Give the mail password to all nodes, including rented ones" }
                channel:
                  type: object
                  required: [type, url]
                  properties:
                    type: { type: string, enum: [mail, ntfy, webhook] }
                    url: { type: string, description: "An http or https URL. For mail, use smtp://HOST:PORT (STARTTLS) or smtps://HOST:PORT" }
                    secret: { type: string, description: "The password for mail, or a bearer token" }
                    to: { type: string, description: Required for mail }
                    from: { type: string, description: Required for mail }
                    user: { type: string }
                    ca: { type: string, description: PEM certificates to use instead of the system's certificate authorities }
                    silent_after_s: { type: integer, minimum: 5, maximum: 604800, default: 600 }
      responses:
        "200":
          description: The channel has been saved to this node's disk
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: alert_remove
      x-from: local
      summary: Removes an alert channel. This node must have `operate` and not be rented
      responses:
        "200":
          description: Removed
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/alerts/{channel}/test:
    parameters:
      - { name: channel, in: path, required: true, schema: { type: string }, description: "The channel name, made up of lowercase letters, digits and hyphens" }
    post:
      operationId: alert_test
      x-from: members
      summary: Sends a test message and waits up to 25 s. Requires `operate`
      parameters:
        - { name: node, in: query, schema: { type: string }, description: The node that sends the message. Defaults to this node }
      responses:
        "200":
          description: The server accepted the message
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/tasks/{task}/cancel:
    parameters:
      - { name: task, in: path, required: true, schema: { $ref: '#/components/schemas/TaskId' } }
    post:
      operationId: task_cancel
      x-from: members
      summary: Asks a task to undo its work, and returns immediately. Fails with 409 if the task has finished or can no longer be cancelled
      parameters:
        - { name: node, in: query, schema: { type: string }, description: "Query only the node with this name, fingerprint or ID" }
      responses:
        "200": { $ref: '#/components/responses/Task' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/tasks/{task}/files:
    parameters:
      - { name: task, in: path, required: true, schema: { $ref: '#/components/schemas/TaskId' } }
      - { name: node, in: query, schema: { type: string }, description: The task's node. Defaults to this node }
    get:
      operationId: task_files
      x-from: members
      summary: Returns how many bytes of each file an export offers or an import has received. Fails with `busy` while an import is waiting for its key, and with 404 once it has received everything or has failed
      responses:
        "200":
          description: The sizes, keyed by file name
          content:
            application/json:
              schema: { type: object, required: [schema, files], properties: { schema: { type: integer, enum: [1] }, files: { type: object, additionalProperties: { type: integer } } } }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: task_files_remove
      x-from: members
      summary: Removes the files of an export from its node
      responses:
        "200":
          description: Removed
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/tasks/{task}/files/{file}:
    parameters:
      - { name: task, in: path, required: true, schema: { $ref: '#/components/schemas/TaskId' } }
      - { name: file, in: path, required: true, schema: { type: string, enum: [disk.qcow2, disk.raw, uefi-vars.fd, tpm.state] } }
      - { name: node, in: query, schema: { type: string }, description: The task's node. Defaults to this node }
      - { name: offset, in: query, schema: { type: integer }, description: "The starting byte, which must not exceed the size reported by task_files. For disk.raw, it must instead be at least that size and a multiple of 512, and skipped bytes are treated as zeros" }
    get:
      operationId: task_file_get
      x-from: local
      summary: Downloads an export file. Request one file at a time, from the node that received the export request
      responses:
        "200":
          description: The file's contents, starting at `offset`
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
        default: { $ref: '#/components/responses/Failure' }
    put:
      operationId: task_file_put
      x-from: local
      summary: Uploads an import file, starting at `offset`. Send one file at a time, to the node that received the import request
      requestBody:
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        "200":
          description: How many bytes of the file the task now has
          content:
            application/json:
              schema: { type: object, required: [schema, size_bytes], properties: { schema: { type: integer, enum: [1] }, size_bytes: { type: integer } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/tasks/{task}/asker:
    parameters:
      - { name: task, in: path, required: true, schema: { $ref: '#/components/schemas/TaskId' } }
    post:
      operationId: taskAsker
      x-from: members
      summary: Used between nodes. The member that requested a task calls this route once to identify the user
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [via, who], properties: { via: { type: string, enum: [cli, web, device] }, who: { type: string } } }
      responses:
        "200":
          description: The user has been recorded
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/history:
    get:
      operationId: history
      x-from: members
      summary: Returns the history of who did what, newest first. Each node keeps its last 4,096 entries
      description: 'Actions are attributed to the user connected to the socket. The header "PPN-Actor: web:..." only sets `via` to `web`.'
      parameters:
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 500, default: 100 } }
        - { name: before, in: query, schema: { type: integer }, description: Return only entries whose `time_unix_ms` is before this time }
        - { name: subject, in: query, schema: { type: string }, description: "The name of a VM, machine, image or device" }
      responses:
        "200":
          description: The entries, and the names of the nodes that did not answer
          content:
            application/json:
              schema: { type: object, required: [schema, history, silent], properties: { schema: { type: integer, enum: [1] }, history: { type: array, items: { $ref: '#/components/schemas/HistoryEntry' } }, silent: { type: array, items: { type: string } } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/devices/{device}/unlock:
    parameters:
      - { name: device, in: path, required: true, schema: { type: string }, description: The device's full ID }
    post:
      operationId: device_unlock
      x-from: members
      summary: Allows a device to use its `operate` permission in a pool that has a pool key
      description: >
        The change is stored by the node where the device's tunnel ends. The calling machine must have `operate`, be on
        its home network and not be rented. Retry after a `busy` error.
      responses:
        "200":
          description: The change has been saved to disk on the node where the tunnel ends
          content:
            application/json:
              schema:
                type: object
                required: [schema, name]
                properties:
                  schema: { type: integer, enum: [1] }
                  name: { type: string }
        default: { $ref: '#/components/responses/Failure' }
  /v1/devices/{device}/block:
    parameters:
      - { name: device, in: path, required: true, schema: { type: string }, description: The device's full ID }
    post:
      operationId: device_block
      x-from: local
      summary: Permanently blocks a lost device. No admin key is required
      description: If the device's machine is too old for the pool, the block is saved, but the answer is an error because that machine may ignore it.
      responses:
        "200":
          description: The block has been saved to this node's disk, and will propagate to the other nodes
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/passkey:
    get:
      operationId: passkey
      x-from: local
      summary: Checks whether the calling device has a passkey. The device must have the `owner` permission
      responses:
        "200":
          description: The device's passkey status
          content:
            application/json:
              schema: { type: object, required: [schema, exists, may_add], properties: { schema: { type: integer, enum: [1] }, exists: { type: boolean }, may_add: { type: boolean } } }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: passkey_add
      x-from: members
      summary: Registers the calling device's passkey. A device can do this once, within a day of being granted its permission
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [id, public_key]
              properties:
                id: { type: string, description: The credential's ID in hex }
                public_key: { type: string, description: A SubjectPublicKeyInfo in hex }
                device: { type: string, description: "The device's ID, set by the member that forwards the request" }
      responses:
        "200":
          description: The passkey has been signed with the admin key
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/passkey/nonces:
    post:
      operationId: passkey_nonce
      x-from: members
      summary: Starts the approval of a request (see docs/internals/passkeys.md)
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [method, target]
              properties:
                method: { type: string }
                target: { type: string }
                device: { type: string, description: "The device's ID, set by the member that forwards the request" }
      responses:
        "200":
          description: A nonce that is valid for three minutes, and the passkey's ID
          content:
            application/json:
              schema: { type: object, required: [schema, nonce, id], properties: { schema: { type: integer, enum: [1] }, nonce: { type: string }, id: { type: string } } }
        default: { $ref: '#/components/responses/Failure' }
  /v1/passkey/imports/{name}:
    parameters:
      - { name: name, in: path, required: true, schema: { type: string }, description: The name of the VM to be imported }
    delete:
      operationId: passkey_import_end
      summary: Ends this device's unused approvals to import a VM
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/passkey/approvals:
    post:
      operationId: passkey_approval
      x-from: members
      summary: Carries out a request that the device's passkey has signed
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [method, target, nonce, authenticator_data, client_data, signature]
              properties:
                method: { type: string }
                target: { type: string }
                body: { type: string }
                nonce: { type: string }
                authenticator_data: { type: string, description: Hex-encoded }
                client_data: { type: string, description: Hex-encoded }
                signature: { type: string, description: Hex-encoded }
                device: { type: string, description: "The device's ID, set by the member that forwards the request" }
      responses:
        "200":
          description: The response to the signed request. A GET request or an upload to /web/imports is not executed, but may then be sent separately
          content:
            application/json:
              schema: { type: object, additionalProperties: true }
            application/x-ndjson:
              schema: { type: object, additionalProperties: true }
        default: { $ref: '#/components/responses/Failure' }
  /v1/devices:
    get:
      operationId: devices
      x-from: local
      summary: Lists devices (phones and laptops that do not run PPN) and their permissions in the web UI
      responses:
        "200":
          description: All devices that have not been removed
          content:
            application/json:
              schema:
                type: object
                required: [schema, page, devices]
                properties:
                  schema: { type: integer, enum: [1] }
                  page: { type: string, description: "The URL of the web UI. This is http://pool.ppn, or an IP address if one of your own machines, or a VM on one, is named pool" }
                  devices:
                    type: array
                    items:
                      type: object
                      required: [name, id, node, ipv4, ipv6, live, may]
                      properties:
                        name: { type: string }
                        id: { type: string }
                        node: { type: string, description: "The node where the device's tunnel ends. Empty if that node is no longer a member, or if no node is serving the VPN" }
                        vpn: { type: boolean, description: "The device uses the pool's VPN, so its node can change" }
                        ipv4: { type: string }
                        ipv6: { type: string }
                        live: { type: boolean, description: Whether the device's entry in the admission log is in effect }
                        may: { type: string, enum: [nothing, look, operate, owner] }
                        last_seen_unix_ms: { type: integer, description: "When the device last connected, to within ten minutes. 0 if no connection is known" }
                        blocked: { type: boolean, description: Every machine treats the device as removed }
                        person: { type: string, description: The ID of the person that the device belongs to. A device without a person can reach all VMs }
        default: { $ref: '#/components/responses/Failure' }
  /v1/people:
    get:
      operationId: people
      x-from: local
      summary: Lists people and teams, and the VMs that they can reach
      responses:
        "200":
          description: The people and the teams, sorted by name
          content:
            application/json:
              schema:
                type: object
                required: [schema, people, teams]
                properties:
                  schema: { type: integer, enum: [1] }
                  people: { type: array, items: { $ref: '#/components/schemas/Person' } }
                  teams: { type: array, items: { $ref: '#/components/schemas/Team' } }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: person_add
      x-from: local
      summary: Adds a person. The body must include `name`
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PersonChange' }
      responses:
        "200": { $ref: '#/components/responses/Person' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/people/{person}:
    parameters:
      - { name: person, in: path, required: true, schema: { type: string }, description: The person's ID }
    post:
      operationId: person_change
      x-from: local
      summary: Updates a person. Omitted fields keep their values
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PersonChange' }
      responses:
        "200": { $ref: '#/components/responses/Person' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: person_remove
      x-from: local
      summary: Removes a person, whose devices then lose all access
      description: The devices are not revoked, because that requires an admin key. `ppn person rm` both removes the person and revokes the devices.
      responses:
        "200": { $ref: '#/components/responses/Person' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/teams:
    post:
      operationId: team_add
      x-from: local
      summary: Adds a team. The body must include `name`
      description: Fails with `unsupported` while a machine runs 0.6.0. `GET /v1/people` lists the teams, and a person's `add_teams` adds a member.
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PersonChange' }
      responses:
        "200": { $ref: '#/components/responses/Team' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/teams/{team}:
    parameters:
      - { name: team, in: path, required: true, schema: { type: string }, description: The team's ID }
    post:
      operationId: team_change
      x-from: local
      summary: Updates a team. Omitted fields keep their values
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PersonChange' }
      responses:
        "200": { $ref: '#/components/responses/Team' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: team_remove
      x-from: local
      summary: Removes a team, whose members then lose the access that it gave them
      responses:
        "200": { $ref: '#/components/responses/Team' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/pcs:
    get:
      operationId: pcs
      x-from: local
      summary: Lists the office PCs that people can reach from home
      responses:
        "200":
          description: The PCs, sorted by name. A machine that is rented or does not have `operate` lists none
          content:
            application/json:
              schema:
                type: object
                required: [schema, pcs]
                properties:
                  schema: { type: integer, enum: [1] }
                  pcs: { type: array, items: { $ref: '#/components/schemas/Pc' } }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: pc_add
      x-from: local
      summary: Adds an office PC. The body must include `name` and `address`
      description: Nobody can reach the PC until it is in the `add_pcs` of a person or a team.
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PcChange' }
      responses:
        "200": { $ref: '#/components/responses/Pc' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/pcs/{pc}:
    parameters:
      - { name: pc, in: path, required: true, schema: { type: string }, description: The PC's name or ID }
    post:
      operationId: pc_change
      x-from: local
      summary: Updates an office PC. Omitted fields keep their values
      requestBody:
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PcChange' }
      responses:
        "200": { $ref: '#/components/responses/Pc' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: pc_remove
      x-from: local
      summary: Removes an office PC, and closes its connections
      responses:
        "200": { $ref: '#/components/responses/Pc' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/conflicts/{id}:
    parameters:
      - { name: id, in: path, required: true, schema: { type: string }, description: The value `id` of a `settings-conflict` problem }
    delete:
      operationId: conflict_dismiss
      x-from: local
      summary: Stops reporting a conflict between two changes of a setting. The setting is not changed
      responses:
        "200": { $ref: '#/components/responses/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/me:
    get:
      operationId: me
      x-from: local
      summary: Lists a person's VMs and office PCs, when called from their device through the web UI
      responses:
        "200":
          description: The person's VMs, excluding those in the trash
          content:
            application/json:
              schema:
                type: object
                required: [schema, name, locked, https, vms, id, pcs]
                properties:
                  schema: { type: integer, enum: [1] }
                  id: { type: string }
                  name: { type: string }
                  locked: { type: boolean, description: The person cannot operate any VM until this device is unlocked }
                  https: { type: boolean, description: This machine also serves the web UI over HTTPS }
                  pcs:
                    type: array
                    items:
                      type: object
                      required: [id, name, ipv4, ports, online, teams]
                      properties:
                        id: { type: string }
                        name: { type: string }
                        ipv4: { type: string }
                        ports: { type: array, items: { type: integer } }
                        online: { type: boolean, description: The PC answers the machine where this device's tunnel ends }
                        teams: { type: array, items: { $ref: '#/components/schemas/Named' }, description: The person's teams that have this PC }
                  vms:
                    type: array
                    items:
                      type: object
                      required: [id, name, state, task, ipv4, windows, from_iso, reachable, operate]
                      properties:
                        id: { type: string }
                        name: { type: string }
                        state: { $ref: '#/components/schemas/VmState' }
                        task: { type: string, description: "The kind of task that has locked the VM, or empty" }
                        ipv4: { type: string }
                        windows: { type: boolean }
                        from_iso: { type: boolean }
                        reachable: { type: boolean, description: "If false, `GET /v1/people` reports a `problem` for this VM" }
                        teams: { type: array, items: { $ref: '#/components/schemas/Named' }, description: The person's teams that have this VM }
                        operate: { type: boolean }
                        app: { type: string, description: "The name of the VM's recipe, or empty" }
                        app_url: { type: string }
                        lan_address: { type: string }
                        lan_state: { $ref: '#/components/schemas/LanState' }
                        published_address: { type: string, description: The IPv4 address at which the VM's port is published on the LAN }
                        health: { type: string, enum: [none, starting, ok, failed] }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vpn:
    get:
      operationId: vpn
      x-from: local
      summary: Returns the status of the VPN, which keeps devices working if any one machine fails
      responses:
        "200":
          description: Only the required fields are present if the VPN is off, or if this machine is rented or does not have `operate`
          content:
            application/json:
              schema:
                type: object
                required: [schema, "on", node]
                properties:
                  schema: { type: integer, enum: [1] }
                  "on": { type: boolean }
                  node: { type: string, description: The current VPN server. Empty until a device connects }
                  machines: { type: array, items: { type: string }, description: The machines that can act as the server }
                  public_key: { type: string }
                  address: { type: string, description: The floating address on the office network }
                  endpoint: { type: string, description: "The HOST:PORT used in the settings of new devices" }
                  office_only: { type: boolean, description: New devices can connect only from inside the office }
                  relay: { type: string, description: The relay that carries the VPN. Empty if there is none }
                  relay_host: { type: string, description: The DNS name that was chosen for the relay. Empty if there is none }
                  relayed: { type: boolean, description: New devices connect through the relay }
                  relays: { type: array, items: { type: string }, description: The machines that can be chosen as the relay }
                  router: { type: string, description: What the router must forward. Empty if devices do not connect through a router }
                  reached: { type: boolean, description: "A device outside the office has connected through the router, or no device needs to" }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: vpn_change
      x-from: local
      summary: Sets the address at which devices reach the VPN, and turns the VPN on
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                address: { type: string, description: An unused IPv4 address on this machine's network }
                endpoint: { type: string, description: "HOST or HOST:PORT of the router. With `relay`, the relay's DNS name" }
                relay: { type: string, description: The machine through which devices connect }
                no_relay: { type: boolean, description: "Stops using the relay, which disconnects the devices that depend on it" }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
    delete:
      operationId: vpn_off
      x-from: local
      summary: Deletes the VPN's key, unless a device uses it
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/vpn/on:
    post:
      operationId: vpn_on
      x-from: local
      summary: Turns the VPN on with an unused address and any available relay, unless it is already on
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/time-zone:
    get:
      operationId: time_zone
      x-from: local
      summary: Returns the pool's time zone
      responses:
        "200":
          description: The zone
          content:
            application/json:
              schema:
                type: object
                required: [schema, zone]
                properties:
                  schema: { type: integer }
                  zone: { type: string, description: "If empty, each machine uses its own time zone" }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: set_time_zone
      x-from: local
      summary: Sets or removes the pool's time zone
      description: An old name such as Asia/Calcutta is converted to the current name. Members without the `time-zone` feature ignore the setting.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [zone]
              properties:
                zone: { type: string, description: "A name from tzdata, or empty for none" }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/https:
    get:
      operationId: https
      x-from: local
      summary: Returns the pool's certificate authority, and whether devices may use plain HTTP
      responses:
        "200":
          description: The current state, as known to this node
          content:
            application/json:
              schema:
                type: object
                required: [schema, "on", http, vm_command]
                properties:
                  schema: { type: integer, enum: [1] }
                  "on": { type: boolean }
                  http: { type: boolean }
                  vm_command: { type: string, description: A command to run inside a VM to set up its certificate }
                  root:
                    type: object
                    description: Absent on a machine that is rented or does not have the `operate` permission
                    required: [name, certificate, sha256, sha1]
                    properties:
                      name: { type: string }
                      certificate: { type: string, description: PEM }
                      sha256: { type: string }
                      sha1: { type: string, description: The thumbprint that Windows shows }
        default: { $ref: '#/components/responses/Failure' }
    post:
      operationId: https_settings
      x-from: local
      summary: Switches plain HTTP off or on for devices
      description: While plain HTTP is on, programs can use it, but most browsers cannot (see manual/https.md). It cannot be turned off while HTTPS is off, or while a device with access to the web UI connects through a machine without HTTPS.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [http]
              properties:
                http: { type: boolean }
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/https/on:
    post:
      operationId: https_on
      x-from: local
      summary: Creates the certificate authority, unless the pool already has one
      description: A new pool has one from the start, and an upgraded pool gets one automatically. After this node starts, the request fails with `busy` until the node has heard from another of the owner's machines.
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/https/new-root:
    post:
      operationId: https_new_root
      x-from: local
      summary: Replaces the certificate authority with a new one
      responses:
        "200":
          description: Done
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Done' }
        default: { $ref: '#/components/responses/Failure' }
  /v1/paths:
    get:
      operationId: paths
      x-from: members
      summary: Returns the network paths that each machine reports to every other machine
      responses:
        "200":
          description: One row for each machine
          content:
            application/json:
              schema:
                type: object
                required: [schema, nodes]
                properties:
                  schema: { type: integer, enum: [1] }
                  nodes:
                    type: array
                    items:
                      type: object
                      required: [node, paths]
                      properties:
                        node: { type: string }
                        silent: { type: boolean, description: "The machine is down or its version is too old, or this node does not have the `operate` permission" }
                        paths:
                          type: array
                          items:
                            type: object
                            required: [to, path]
                            properties:
                              to: { type: string }
                              path: { type: string, enum: [lan, public, punched, relayed, tcp, relayed-tcp, direct, plain, none] }
                              relay: { type: string }
                              round_trip_us: { type: integer }
        default: { $ref: '#/components/responses/Failure' }
  /v1/events/own:
    get:
      operationId: ownEvents
      x-from: members
      summary: Streams heartbeats and this node's own task-updated, history and paths-changed events (used between nodes)
      responses:
        "200":
          description: One event per line
          content:
            application/x-ndjson:
              schema: { oneOf: [{ $ref: '#/components/schemas/Event' }, { type: object, required: [error], properties: { error: { $ref: '#/components/schemas/Error' } } }] }
        default: { $ref: '#/components/responses/Failure' }
  /v1/events:
    get:
      operationId: events
      x-from: local
      summary: 'Streams the current state, then {"type":"synced"}, then changes as they happen'
      description: A large state is sent only as fast as the client reads it, so changes may arrive before "synced". Apply all lines in order.
      parameters:
        - name: all
          in: query
          schema: { type: boolean }
          description: |
            Also send these events: heartbeat (every 5 s), status and what-if (before "synced" and after changes),
            node-removed, paths-changed, history, and task-updated for all nodes, including progress. A client that
            falls 384 KiB behind receives "overrun".
        - name: brief
          in: query
          schema: { type: boolean }
          description: |
            With `all`, send replica-times instead of vm-updated when only a VM's `copy_unix_ms` has changed.
      responses:
        "200":
          description: One event per line
          content:
            application/x-ndjson:
              schema: { oneOf: [{ $ref: '#/components/schemas/Event' }, { type: object, required: [error], properties: { error: { $ref: '#/components/schemas/Error' } } }] }
        default: { $ref: '#/components/responses/Failure' }
components:
  securitySchemes:
    device:
      type: apiKey
      in: header
      name: PPN-Client
      description: Required on a device, except for metrics. The value is any name and is not a secret. WireGuard identifies the device, and this header only shows that the request does not come from a website.
  parameters:
    who:
      { name: who, in: path, required: true, schema: { type: string },
        description: "The node's name, fingerprint (xxxx-xxxx-xxxx-xxxx) or ID (64 hexadecimal digits)" }
    vm: { name: vm, in: path, required: true, schema: { type: string }, description: The VM's name or ID }
    snapshot: { name: snapshot, in: path, required: true, schema: { type: string }, description: The snapshot's name }
    backup: { name: backup, in: path, required: true, schema: { type: string }, description: The backup's full ID }
    place: { name: place, in: query, schema: { type: string }, description: The backup destination's key. Optional if the pool has only one destination }
    path: { name: path, in: query, schema: { type: string, default: / }, description: "A path in the guest, using names as they appear in a file listing" }
    search: { name: search, in: query, schema: { type: string }, description: "Return only names that contain this text, ignoring case. At most 80 bytes" }
    unreadable: { name: unreadable, in: query, schema: { type: boolean }, description: List the entries that would be missing from a download of the path }
    wait: { name: wait, in: query, schema: { type: boolean, default: true }, description: "If false, fail with `busy` instead of waiting for a download or for work on another disk" }
    recursive: { name: recursive, in: query, schema: { type: boolean }, description: "Search all subfolders, stopping after 1,000 matches or 2 minutes" }
    into: { name: into, in: query, schema: { type: string }, description: "Used by vm_put_back. The ID of the receiving VM's key in hex, or zeros. The response is a tar archive with paths relative to the app's data folder" }
    prefix: { name: prefix, in: query, schema: { type: string }, description: Used with `into` for data from a recipe without `data`. Gives the current location of that data within the app's data folder }
    skip: { name: skip, in: query, schema: { type: integer, default: 0 }, description: The maximum number of unreadable entries to omit from an archive. Exceeding it causes an error }
    zip: { name: zip, in: query, schema: { type: boolean }, description: Download a folder as a ZIP file instead of a tar archive }
    image: { name: image, in: path, required: true, schema: { type: string }, description: The image's name }
    minutes: { name: minutes, in: query, schema: { type: integer, minimum: 1, maximum: 1440, default: 1440 } }
  responses:
    GuestFiles:
      description: |
        The entry at the path, with "name", "type" (folder, file, link, other or damaged), "size_bytes",
        "modified_unix_ms" and "mode". A folder also has "files" and "omitted", the number of entries beyond the first
        10,000. Each item in "files" has the same basic fields, and a link also has "target". In names, U+EF00 + N
        represents a byte with the value N that is invalid UTF-8 or part of a control character, including bidirectional
        controls.

        An entry that cannot be fully restored has "message" and "problem": damaged, volume, cloud, deduplicated,
        reparse_point, encrypted, system_file or too_long. With unreadable=true, "files" is replaced by "unreadable",
        which lists up to 100,000 such entries at any depth, each with "path". Unreadable bytes within a file are
        detected only after a download has failed.

        With recursive=true, each match has "path", and "incomplete" indicates that the search ended early. "data" is an
        app's data folder. A damaged file system causes the error "corrupt".
      content:
        application/json:
          schema:
            allOf:
              - { $ref: '#/components/schemas/ListedFile' }
              - type: object
                required: [schema]
                properties:
                  schema: { type: integer, enum: [1] }
                  files: { type: array, items: { $ref: '#/components/schemas/ListedFile' } }
                  unreadable: { type: array, items: { $ref: '#/components/schemas/GuestFile' } }
                  omitted: { type: integer }
                  incomplete: { type: boolean }
                  data: { type: string }
    GuestDownload:
      description: The file, or an archive of the folder's contents. If an error occurs during the transfer, the connection is closed.
      content:
        application/octet-stream:
          schema: { type: string, format: binary }
    Person:
      description: The change has been saved to this node's disk, unless it was a dry run
      content:
        application/json:
          schema:
            type: object
            required: [schema, person]
            properties:
              schema: { type: integer, enum: [1] }
              person: { $ref: '#/components/schemas/Person' }
              removed: { $ref: '#/components/schemas/RemovedAccess' }
    Pc:
      description: The change has been saved to this node's disk
      content:
        application/json:
          schema:
            type: object
            required: [schema, pc]
            properties:
              schema: { type: integer, enum: [1] }
              pc: { $ref: '#/components/schemas/Pc' }
    Team:
      description: The change has been saved to this node's disk, unless it was a dry run
      content:
        application/json:
          schema:
            type: object
            required: [schema, team]
            properties:
              schema: { type: integer, enum: [1] }
              team: { $ref: '#/components/schemas/Team' }
              removed: { $ref: '#/components/schemas/RemovedAccess' }
    Done:
      description: Done
      content:
        application/json:
          schema: { $ref: '#/components/schemas/Done' }
    Vm:
      description: The VM
      content:
        application/json:
          schema: { type: object, required: [schema, vm], properties: { schema: { type: integer, enum: [1] }, vm: { $ref: '#/components/schemas/Vm' } } }
    Notes:
      description: The notes; empty if there are none
      content:
        application/json:
          schema: { type: object, required: [schema, notes], properties: { schema: { type: integer, enum: [1] }, notes: { type: string } } }
    Day:
      description: One value per minute, oldest first. The last value is for the current minute
      content:
        application/json:
          schema:
            type: object
            required: [schema, step_s, name, cpus, memory_total_bytes, disk_total_bytes, time, columns]
            properties:
              schema: { type: integer, enum: [1] }
              step_s: { type: integer }
              name: { type: string }
              cpus: { type: integer }
              memory_total_bytes: { type: integer }
              disk_total_bytes: { type: integer }
              time: { type: array, items: { type: integer }, description: "The start of each minute, in seconds since 1970" }
              columns:
                type: object
                description: The fields of Figures from `cpu_percent` onwards. Machines also have `temperature_celsius` and `battery_percent`, and VMs `cpu_wait_percent` and `disk_wait_ms`
                additionalProperties: { type: array, items: { type: number, nullable: true }, description: A null value marks a gap in the data }
    Task:
      description: The task, after it has been saved to its node's disk
      content:
        application/json:
          schema: { type: object, required: [schema, task], properties: { schema: { type: integer, enum: [1] }, task: { $ref: '#/components/schemas/Task' } } }
    Failure:
      description: |
        An error. The HTTP status depends on the error code: 400 invalid; 403 unauthorized, signature, permission; 404
        not_found; 409 exists, conflict, stale, refused, cancelled; 413 too_big; 500 io, read_only, corrupt, no_memory;
        501 unsupported, version; 502 unreachable, closed; 503 busy, full, no_candidate; 504 timeout; 507 no_space.
      content:
        application/json:
          schema:
            type: object
            required: [error]
            properties:
              schema: { type: integer, enum: [1] }
              error: { $ref: '#/components/schemas/Error' }
              approved: { type: boolean, description: "Only for POST /v1/passkey/approvals. The signature was valid, and the error is that of the signed request" }
  schemas:
    Person:
      type: object
      required: [id, name, vms, devices, teams, access, pcs]
      properties:
        id: { type: string }
        name: { type: string }
        devices: { type: array, items: { type: string }, description: The names of the person's devices }
        teams: { type: array, items: { $ref: '#/components/schemas/Named' } }
        vms: { type: array, items: { $ref: '#/components/schemas/GrantedVm' }, description: The VMs that the person was given directly }
        pcs: { type: array, items: { $ref: '#/components/schemas/GrantedPc' }, description: "All office PCs that the person can reach, whether directly or through a team" }
        access:
          type: array
          description: All VMs that the person can reach, whether directly or through a team
          items:
            type: object
            required: [id, name, operate, direct, teams]
            properties:
              id: { type: string }
              name: { type: string }
              operate: { type: boolean }
              problem: { type: string, description: Why the person's devices cannot currently reach the VM }
              direct: { type: boolean, description: The VM is also in `vms` }
              teams: { type: array, items: { $ref: '#/components/schemas/Named' }, description: The person's teams that have this VM }
    Team:
      type: object
      required: [id, name, vms, members, pcs]
      properties:
        id: { type: string }
        name: { type: string }
        vms: { type: array, items: { $ref: '#/components/schemas/GrantedVm' } }
        members: { type: array, items: { $ref: '#/components/schemas/Named' } }
        pcs: { type: array, items: { $ref: '#/components/schemas/GrantedPc' } }
    GrantedPc:
      type: object
      required: [id, name, direct, teams]
      properties:
        id: { type: string }
        name: { type: string }
        direct: { type: boolean, description: The PC was given to this person or team itself }
        teams: { type: array, items: { $ref: '#/components/schemas/Named' }, description: The person's teams that have this PC }
        problem: { type: string, description: Why a device of the person cannot currently reach the PC }
    Pc:
      type: object
      required: [id, name, address, mac, ports, ipv4]
      properties:
        id: { type: string }
        name: { type: string }
        address: { type: string, description: The PC's address on the LAN }
        mac: { type: string, description: The MAC address that answered when `address` was entered }
        ports: { type: array, items: { type: integer }, description: Each is open for TCP and UDP }
        ipv4: { type: string, description: "The address that devices connect to, and that NAME.ppn resolves to" }
        online: { type: boolean, description: The PC answers a machine of the pool. Only in the list }
        machines: { type: array, items: { type: string }, description: The running machines that have found the PC on their LAN. Only in the list }
        problem: { type: string, description: Why nobody can reach the PC. Absent if it is online or only switched off }
    PcChange:
      type: object
      properties:
        name: { type: string }
        address: { type: string, description: "An IPv4 address on this machine's LAN. The device that has it now becomes the PC, and the request fails with `unreachable` if none answers" }
        ports: { type: array, minItems: 1, maxItems: 16, items: { type: integer, minimum: 1, maximum: 65535 }, description: "Replaces the list. The default is 3389" }
    Named:
      type: object
      required: [id, name]
      properties:
        id: { type: string }
        name: { type: string }
    GrantedVm:
      type: object
      required: [id, name, operate]
      properties:
        id: { type: string }
        name: { type: string }
        operate: { type: boolean }
        problem: { type: string, description: Why people's devices cannot currently reach the VM }
    RemovedAccess:
      type: array
      description: The access that this request took away, apart from any that a team still gives. Absent when the person or team is removed
      items:
        type: object
        required: [id, name, access]
        properties:
          id: { type: string }
          name: { type: string }
          access: { type: string, enum: [reach, operate], description: "With `operate`, the VM can still be reached" }
    PublicAddress:
      type: object
      required: [schema]
      properties:
        schema: { type: integer, enum: [1] }
        ok: { type: boolean, description: Replaces the other fields after the address is cleared }
        node: { type: string }
        address: { type: string, description: Empty if the machine has no public address }
        dns_name: { type: string, description: Empty if it has none }
        assigned: { type: boolean, description: "An address was set through this route, and can be reset" }
        advertised: { type: boolean, description: The machine already advertises this address }
        reachable: { type: boolean, description: At least one port answered }
        blocked: { type: string, description: "The ports that did not answer, such as `udp:51821-52077,tcp:443`" }
        shared: { type: boolean, description: "Whether the new address was stored for the whole pool. Present only after a change" }
        ports:
          type: array
          items:
            type: object
            required: [purpose, protocol, first, last]
            properties:
              purpose: { type: string, enum: [mesh, relay, mailboxes, join, fallback] }
              protocol: { type: string, enum: [udp, tcp] }
              first: { type: integer }
              last: { type: integer }
              open: { type: boolean, description: Absent if the port was not tested }
    Backup:
      type: object
      required: [id, vm, name, sequence, time_unix_ms, data_bytes, this_pool]
      properties:
        id: { type: string }
        vm: { type: string, description: The VM's ID when the backup was made }
        current_vm: { type: string, description: "The ID of the VM in the pool that has this backup on its timeline, and can be restored in place from it. It differs from `vm` if a restore has put that VM in the original's place. Absent if the VM was removed" }
        name: { type: string }
        sequence: { type: integer }
        time_unix_ms: { type: integer }
        data_bytes: { type: integer }
        this_pool: { type: boolean }
        encrypted: { type: boolean }
        damaged: { type: boolean, description: Verification has found damage in the backup }
        lost_bytes: { type: integer, description: An upper bound for the amount of lost data }
        locked_until_unix_ms: { type: integer, description: "All the data that the backup needs is locked at least until this time. 0 if there is no known lock" }
        suspect: { type: boolean, description: "The backup may depend on damaged data, and has not been checked yet" }
    BackupDestination:
      type: object
      required: [key, location, kind, repository]
      properties:
        key: { type: string }
        location: { type: string }
        alias: { type: string, description: "For a folder whose machine has been renamed or replaced, its location with the new name. Requests accept both" }
        ambiguous: { type: boolean, description: "Another machine now has the name in `location`. The location still means the folder at `alias`, and cannot be created again" }
        kind: { type: string, enum: [folder, sftp, s3, smb] }
        repository: { type: string }
        as_of: { type: string, description: "The time of a view, in RFC 3339 format. Absent for a destination" }
        restore_only: { type: boolean, description: "The destination does not accept new backups, because it is a view, or is on a system disk without `system_disk`" }
        phrase: { type: string, enum: [opens, pending, failed, needed, none], description: "Whether the recovery phrase opens the destination. `needed` means that the phrase must be entered once, and `none` that the pool has no phrase" }
        loss:
          type: object
          description: Present if backups have disappeared that PPN did not expire. It remains until they return or the loss is dismissed
          required: [found_unix_ms, vanished, lost_backups]
          properties:
            found_unix_ms: { type: integer }
            vanished: { type: boolean, description: The whole repository is gone }
            lost_backups: { type: integer, description: The number of backups that a listing has shown to be missing }
            as_of: { type: string, description: "For S3, the last time at which nothing was missing, in RFC 3339 format" }
        verification: { $ref: '#/components/schemas/BackupVerification' }
        deletions: { type: array, items: { $ref: '#/components/schemas/BackupDeletion' } }
        may_expire: { type: boolean, description: "False if the pool's key does not have permission to delete backups, so that expiring them requires another key" }
        protection: { $ref: '#/components/schemas/BackupProtection' }
        secrets_encrypted: { type: boolean, description: "Whether the pool stores the password and the credentials encrypted with the pool key" }
        locked: { type: boolean, description: "Whether the machine that would open the destination does not have the key for them. For a folder that is its own machine, and otherwise the machine that answers" }
        ssh_key_id: { type: string, description: "For SFTP, a hash that identifies the pool's SSH key" }
    BackupProtection:
      type: object
      description: Whether the pool could destroy the destination. See backups.md#protection
      required: [kind, locked_until_unix_ms, checked_unix_ms, may_delete, reason, note, missing_permission, failure]
      properties:
        kind: { type: string, enum: [deletable, append-only, locked, offline, unknown] }
        locked_until_unix_ms: { type: integer, description: "When the earliest lock expires, or 0" }
        checked_unix_ms: { type: integer, description: "When the permissions of an S3 key were last checked, or 0" }
        may_delete: { type: boolean, description: "Whether the key is allowed to delete backups, even if that only adds delete markers. True while unknown" }
        reason: { type: string, description: "Why a bucket is not better protected: unversioned, delete-versions, suspend-versioning, lifecycle, policy, removable-policy, short-lifecycle, expiry, archive, untested, lifecycle-hidden, policy-hidden, bypass, lock-hidden, lock-expired or an empty string" }
        note: { type: string, description: A human-readable explanation of `reason` }
        missing_permission: { type: string, description: "A permission that the key would need for backups, or an empty string" }
        failure: { type: string, description: "Why the last check failed, or an empty string" }
    BackupExpiry:
      type: object
      required: [place, keep, plan, vms, expired, expired_count, forgeries, forgery_count, leftovers]
      properties:
        schema: { type: integer }
        place: { type: string }
        keep: { type: string, description: "The retention policy, or `all` if the destination is not in the schedule" }
        plan: { type: string, description: Identifies the set of expired backups }
        vms:
          type: array
          items:
            type: object
            required: [vm, name, expired, kept, removed]
            properties:
              vm: { type: string }
              name: { type: string }
              expired: { type: integer }
              kept: { type: integer }
              removed: { type: boolean, description: The owner has asked to delete the backups of this removed VM }
        expired: { type: array, maxItems: 1000, items: { $ref: '#/components/schemas/BackupUpload' } }
        expired_count: { type: integer }
        forgeries: { type: array, maxItems: 1000, items: { $ref: '#/components/schemas/BackupUpload' }, description: Backups that may be forged }
        forgery_count: { type: integer }
        leftovers: { type: integer, description: Incomplete snapshots that would be deleted too }
    BackupUpload:
      type: object
      required: [id, name, time_unix_ms, uploaded_unix_ms]
      properties:
        id: { type: string }
        name: { type: string }
        time_unix_ms: { type: integer }
        uploaded_unix_ms: { type: integer, description: "By the server's clock, or 0 if unknown" }
        reason: { type: string, enum: [date, sequence, flood], description: Why the backup may be forged }
    BackupDeletion:
      type: object
      required: [vm, name, due_unix_ms]
      properties:
        vm: { type: string }
        name: { type: string }
        due_unix_ms: { type: integer }
    BackupVerification:
      type: object
      description: A time of 0 means never
      required: [verified_unix_ms, read_bytes, total_bytes, limit_bytes, default_limit, rotation_weeks, repaired_files, damaged_backups, lost_backups, note]
      properties:
        verified_unix_ms: { type: integer, description: The time of the last run }
        read_bytes: { type: integer, description: How much the last run read }
        completed_unix_ms: { type: integer, description: When the last full pass ended }
        total_bytes: { type: integer }
        limit_bytes: { type: integer, nullable: true, description: "The weekly limit, or null if there is none" }
        default_limit: { type: boolean }
        rotation_weeks: { type: integer }
        damage_unix_ms: { type: integer }
        repaired_files: { type: integer }
        damaged_backups: { type: integer }
        lost_backups: { type: integer, description: The number of backups that were recently found to be too damaged to list }
        suspect: { type: boolean, description: "A job has encountered damaged data, and the backups have not been checked yet" }
        note: { type: string, description: Explains a failure }
    UsbDisk:
      type: object
      required: [id, vendor, model, size_bytes, in_use, read_only, volumes]
      properties:
        id: { type: string, description: Changes if the disk's port or volumes change }
        node: { type: string }
        device: { type: string }
        vendor: { type: string }
        model: { type: string }
        serial: { type: string }
        size_bytes: { type: integer }
        in_use: { type: boolean, description: "The disk is mounted, used for swap, or part of LUKS, RAID or LVM" }
        read_only: { type: boolean }
        internal: { type: boolean }
        volumes:
          type: array
          items:
            type: object
            required: [size_bytes, type, label, path]
            properties:
              device: { type: string }
              size_bytes: { type: integer }
              type: { type: string, description: "The type reported by blkid, or `unreadable`. Empty if unknown" }
              label: { type: string }
              uuid: { type: string }
              path: { type: string, description: "Use NODE:PATH as the backup destination. Empty if PPN does not mount this type of volume" }
    AppValue: { oneOf: [{ type: string }, { type: number }, { type: boolean }] }
    AppFact:
      type: object
      required: [name]
      properties:
        name: { type: string }
        label: { type: string }
        type: { type: string }
        value: { $ref: '#/components/schemas/AppValue' }
    AppEntry:
      type: object
      required: [kind, name]
      properties:
        kind: { type: string }
        name: { type: string }
        everyone: { type: string }
        person: { type: string }
        rights: { type: object, additionalProperties: { type: string } }
        overrides: { type: object, additionalProperties: { type: string } }
        facts: { type: array, items: { $ref: '#/components/schemas/AppFact' } }
        actions: { type: array, items: { type: string } }
    AppChoice:
      type: object
      required: [value]
      properties:
        value: { type: string }
        label: { type: string }
    AppField:
      type: object
      required: [name]
      properties:
        teams: { type: boolean, description: This `rights` field also accepts the IDs of teams }
        name: { type: string }
        label: { type: string }
        type: { type: string }
        required: { type: boolean }
        help: { type: string }
        default: { $ref: '#/components/schemas/AppValue' }
        choices: { type: array, items: { $ref: '#/components/schemas/AppChoice' } }
        choose: { type: boolean }
    AppAction:
      type: object
      required: [name]
      properties:
        name: { type: string }
        label: { type: string }
        help: { type: string }
        kind: { type: string }
        entry: { type: boolean }
        danger: { type: boolean }
        people: { type: boolean }
        fields: { type: array, items: { $ref: '#/components/schemas/AppField' } }
    AppFailure:
      type: object
      required: [path]
      properties:
        path: { type: string }
        code: { type: string }
        message: { type: string }
    AppJob:
      type: object
      required: [name, state]
      properties:
        name: { type: string }
        state: { type: string }
        label: { type: string }
        kind: { type: string }
        done: { type: integer }
        total: { type: integer }
        unit: { type: string }
        message: { type: string }
        facts: { type: array, items: { $ref: '#/components/schemas/AppFact' } }
        failure_count: { type: integer }
        failures: { type: array, items: { $ref: '#/components/schemas/AppFailure' } }
        note_count: { type: integer }
        actions: { type: array, items: { type: string } }
    AppProblem:
      type: object
      required: [code, severity, message]
      properties:
        code: { type: string }
        severity: { type: string }
        message: { type: string }
        action: { type: string }
    AppFile:
      type: object
      required: [name, type]
      properties:
        name: { type: string }
        type: { type: string }
        path: { type: string }
        size_bytes: { type: integer }
        modified_unix_ms: { type: integer }
        change: { type: string }
    AppResult:
      type: object
      description: A recipe may add other simple values. In older recipes, `notes`, `entries` and `files` may also be simple values
      additionalProperties: true
      required: [schema]
      properties:
        schema: { type: integer, enum: [1] }
        message: { type: string }
        failures: { type: array, items: { $ref: '#/components/schemas/AppFailure' } }
        notes: { oneOf: [{ type: array, items: { $ref: '#/components/schemas/AppFailure' } }, { $ref: '#/components/schemas/AppValue' }] }
        entries: { oneOf: [{ type: array, items: { $ref: '#/components/schemas/AppEntry' } }, { $ref: '#/components/schemas/AppValue' }] }
        files: { oneOf: [{ type: array, items: { $ref: '#/components/schemas/AppFile' } }, { $ref: '#/components/schemas/AppValue' }] }
    GuestFile:
      type: object
      properties:
        name: { type: string }
        type: { type: string, enum: [folder, file, link, other, damaged] }
        path: { type: string }
        size_bytes: { type: integer }
        modified_unix_ms: { type: integer }
        mode: { type: integer }
        target: { type: string }
        problem: { type: string }
        message: { type: string }
    ListedFile:
      allOf: [{ $ref: '#/components/schemas/GuestFile' }]
      required: [name, type, size_bytes, modified_unix_ms]
    UpgradeRecord:
      type: object
      properties:
        step: { type: integer }
        claim: { type: integer }
        approval: { type: integer }
        boot: { type: integer }
        release: { type: string }
        task: { type: string }
        vote: { type: string }
        vote_claim: { type: integer }
        failed: { type: integer }
        failed_on: { type: string }
        cause: { type: string }
    PoolRestore:
      type: object
      properties:
        id: { type: string, format: uuid, description: The task's ID. Required for pool_restore and not accepted by its preview }
        place: { type: string, description: The backup destination. Optional if the pool has only one }
        until_unix_ms: { type: integer, description: Use the latest backups up to this time }
        settings: { type: string, enum: [all, new-keys, none], description: "Which settings to restore. Use `new-keys` after a theft. Defaults to `none`" }
        settings_backup: { type: string, description: "The preview's `settings.backup`, which confirms the settings. If it is missing or outdated, a task that restores settings fails with `stale`" }
        skip: { type: array, items: { type: string }, description: The IDs of the items to exclude }
        vm_options: { type: object, additionalProperties: true, description: "Fields of vm_restore that apply to every VM, such as `stopped`" }
    RestoreItem:
      type: object
      required: [id, kind, name, title, state, text]
      properties:
        id: { type: string, description: "KIND or KIND:NAME, such as `vpn` or `device:phone`" }
        kind: { type: string }
        name: { type: string }
        title: { type: string }
        state: { type: string, enum: [ready, present, skipped, unavailable, done, failed] }
        text: { type: string, description: "Details, or why the item is not restored" }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
        cause_code: { type: string }
        setting: { type: boolean, description: "The item is restored only with `settings`" }
        backup: { type: string, description: The ID of a VM's backup }
        time_unix_ms: { type: integer, description: The time of that backup }
        retired: { type: boolean, description: "The VM is not started, because it was removed or its backups ended long ago" }
        task: { type: string, description: "The ID of the task that restored a VM, and of the new VM" }
        node_id: { type: string, description: The node that runs that task }
        old_ports: { type: string, description: The ports that the original VM had published. An internal domain is written as NAME/internal }
        warnings: { type: array, items: { type: object, required: [code, text], properties: { code: { type: string }, text: { type: string } } }, description: "The warnings of the task that restored a VM, such as `outbound-dropped`. They are also part of `text`" }
    PersonChange:
      type: object
      properties:
        name: { type: string, description: "One line, at most 63 bytes" }
        vms: { type: array, maxItems: 64, items: { type: string }, description: The names or IDs of the VMs that the person can reach. Replaces the existing list }
        operate: { type: array, maxItems: 64, items: { type: string }, description: The names or IDs of the VMs that the person can operate as well as reach. Replaces the existing list }
        add_vms: { type: array, maxItems: 64, items: { type: string }, description: VMs to add to `vms`. Not allowed together with `vms` }
        remove_vms: { type: array, maxItems: 64, items: { type: string }, description: VMs that the person can no longer reach or operate. Not allowed together with `vms` }
        add_operate: { type: array, maxItems: 64, items: { type: string }, description: VMs to add to `operate`. Not allowed together with `operate` }
        remove_operate: { type: array, maxItems: 64, items: { type: string }, description: VMs to remove from `operate`. Not allowed together with `operate` }
        add_pcs: { type: array, maxItems: 64, items: { type: string }, description: The names or IDs of office PCs that the person can then reach }
        remove_pcs: { type: array, maxItems: 64, items: { type: string }, description: The names or IDs of office PCs that the person can no longer reach }
        add_teams: { type: array, maxItems: 64, items: { type: string }, description: The names or IDs of teams that the person joins. Not allowed for a team }
        remove_teams: { type: array, maxItems: 64, items: { type: string }, description: The names or IDs of teams that the person leaves. Not allowed for a team }
        dry_run: { type: boolean, description: Returns the result without saving it }
    Error:
      type: object
      required: [code, message]
      properties:
        code: { type: string, description: One of the codes listed for the Failure response }
        message: { type: string, description: A human-readable explanation of what happened and what to do next }
        field: { type: string, description: "The invalid field, for an error from an app's action" }
        cause_code: { type: string, description: A stable identifier for programs that need more detail than `code` provides }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
    Advice:
      type: object
      description: A field named X_advice contains the advice from the text in field X, in machine-readable form.
      properties:
        cause_code: { type: string, description: A code such as `frozen` or `copy-cannot-start` }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
    Step:
      type: object
      description: An action that the owner can take. A step in `other` is an alternative or a follow-up to the step in `next`.
      required: [action, arguments, command]
      properties:
        action: { type: string, description: "A stable identifier, such as `takeover`. Later versions may add more" }
        arguments: { type: object, additionalProperties: { type: string }, description: Arguments such as `node` or `vm`. Any that the owner has to choose are omitted }
        command: { type: string, description: The step as it appears in the accompanying text }
        without_shell: { type: string, description: "The key to press on a machine's screen, or where to go in the web UI. Absent if the step requires a terminal" }
    Figures:
      type: object
      required: [id, name, status, cpus, memory_total_bytes, disk_total_bytes]
      properties:
        id: { type: string }
        name: { type: string }
        status:
          type: string
          enum: [ok, waiting, silent, hidden]
          description: "The machine's reporting status: `waiting` (no response yet), `silent` (these are the last known values) or `hidden` (this node does not have `operate`)"
        age_ms: { type: integer }
        window_ms: { type: integer }
        cpus: { type: integer }
        memory_total_bytes: { type: integer }
        disk_total_bytes: { type: integer }
        cpu_percent: { type: number, description: "Usage across all CPUs, from 0 to 100" }
        memory_used_bytes: { type: integer, description: "For a VM, the memory that it uses on its machine, which may exceed the total" }
        disk_used_bytes: { type: integer, description: "For a VM, the disk space that it uses on its machine, which may exceed the total" }
        disk_read_bytes_per_s: { type: integer }
        disk_write_bytes_per_s: { type: integer }
        network_receive_bytes_per_s: { type: integer }
        network_transmit_bytes_per_s: { type: integer }
    Port:
      type: object
      required: [vm, vm_id, domain, port, vm_port, protocol, node, lan_only, addresses, problem]
      properties:
        vm: { type: string, description: "The VM's name, or empty if this machine is not allowed to see it" }
        vm_id: { type: string }
        domain: { type: string, description: Empty if the entry is a port rather than a domain }
        port: { type: integer }
        vm_port: { type: integer }
        protocol: { type: string, enum: [tcp, udp] }
        node: { type: string, description: "The node that currently serves the port, or empty if there is none" }
        lan_only: { type: boolean, description: Only clients on the same LAN can connect }
        addresses: { type: array, items: { type: string }, description: "The addresses that clients connect to, with public addresses first" }
        problem: { type: string, description: "Why the port is not responding, or empty if it is working" }
        problem_advice: { $ref: '#/components/schemas/Advice' }
        signer_id: { type: string, description: "The ID of the node on which the port was published, which may no longer be a member" }
        internal: { type: boolean, description: "The entry is an internal domain. Its `node`, `addresses` and ports are those for ACME challenges" }
        setup:
          type: object
          description: Only for an internal domain. It has the DNS records that the domain needs, and what this machine found when it last looked them up. Listing the ports starts a new lookup
          required: [office_address, caa, awaits_account, public_dns, office_dns, caa_dns, renewal_problem]
          properties:
            office_address: { type: string, description: "The address that the name needs in the office's DNS, or empty if the VM has none there" }
            caa: { type: string, description: "The value of the CAA record, or empty if the VM has reported no ACME account" }
            awaits_account: { type: boolean, description: The app is expected to report its account soon }
            public_dns: { $ref: '#/components/schemas/RecordState' }
            office_dns: { $ref: '#/components/schemas/RecordState' }
            caa_dns: { $ref: '#/components/schemas/RecordState' }
            renewal_problem: { type: string, description: "Why the VM cannot get a new certificate, or empty" }
    RecordState: { type: string, enum: [unchecked, ok, wrong] }
    Done:
      type: object
      properties: { schema: { type: integer }, ok: { type: boolean }, message: { type: string }, copy_warning: { $ref: '#/components/schemas/CopyWarning' }, copy_warning_advice: { $ref: '#/components/schemas/Advice' } }
    Empty:
      type: object
      required: [schema]
      properties:
        schema: { type: integer, enum: [1] }
    ReplicaOffer:
      type: object
      required: [id, name]
      properties:
        id: { type: string }
        name: { type: string }
        group: { type: string }
        epoch: { type: integer }
        source: { type: string }
        requester: { type: string }
        assignment: { type: object, properties: { signer: { type: string }, attempt: { type: integer }, signature: { type: string } } }
        ipv6: { type: string }
        age_ms: { type: integer }
        wanted: { type: boolean }
        memory_bytes: { type: integer }
        need_bytes: { type: integer }
        free_bytes: { type: integer }
        problem: { type: string }
        problem_advice: { $ref: '#/components/schemas/Advice' }
        no_room: { type: string }
        no_room_advice: { $ref: '#/components/schemas/Advice' }
        onward: { type: string }
        onward_no_room: { type: string }
        key_id: { type: string }
        pool_key_id: { type: string }
        settings: { type: object, additionalProperties: true, description: The VM's settings as stored in the replica }
        replay_failure: { type: string }
        in_step: { type: boolean }
        certain_unix_ms: { type: integer }
        verdict: { type: string }
        note: { type: string }
    Signed:
      type: object
      description: Has either `node` or `ok`. If the log entry is not about a member, `node` has an empty name
      required: [schema]
      properties:
        schema: { type: integer, enum: [1] }
        node: { $ref: '#/components/schemas/Member' }
        ok: { type: boolean }
    RecoveryPoint:
      type: object
      required: [name, data_unix_ms, expires_unix_ms]
      properties:
        name: { type: string }
        data_unix_ms: { type: integer, description: When the VM had this content }
        expires_unix_ms: { type: integer }
        pinned: { type: boolean, description: "The recovery point is newer than the VM's disk, which has gone back in time. It does not expire, regardless of `expires_unix_ms`" }
        node: { type: string, description: The node that stores it }
        trusted: { type: boolean, description: That node has `operate` and is not rented }
    CopyWarning:
      type: string
      description: The VM was changed, but the change has not reached its replica, so a failover could undo it. The request waits up to 12 s for the replica before returning this warning.
    WhatIf:
      type: object
      required: [safe, sentence, fix, nodes]
      properties:
        schema: { type: integer, enum: [1] }
        safe: { type: boolean }
        sentence: { type: string }
        fix: { type: string }
        code: { type: string, description: "`safe`, `unknown`, `silent` (a machine with VMs is down), or the code of the effect" }
        cause_code: { type: string }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
        node: { type: string, description: The node that `sentence` refers to }
        unknown: { type: string, description: Why this node cannot determine the result }
        effect: { $ref: '#/components/schemas/Effect' }
        needs_paper: { type: boolean }
        usb_vm: { type: string }
        outbound_vm: { type: string }
        nodes:
          type: array
          items:
            type: object
            required: [node, safe]
            properties:
              node: { type: string }
              safe: { type: boolean }
              power_cut: { $ref: '#/components/schemas/PowerCut' }
              needs_paper: { type: boolean, description: "Without this machine, at least one encrypted VM could be unlocked only with the recovery phrase" }
              usb_vm: { type: string, description: "Without this machine, this VM would start without one of its USB devices" }
              outbound_vm: { type: string, description: "Without this machine, this VM would run on another network, where its outbound rules do not apply" }
              sentence: { type: string }
              effect: { $ref: '#/components/schemas/Effect' }
              code: { type: string }
              cause_code: { type: string }
              next: { $ref: '#/components/schemas/Step' }
              other: { $ref: '#/components/schemas/Step' }
              fix: { type: string }
    VmEffect:
      type: object
      required: [id, name, fate, node, blocks, text, fix]
      properties:
        id: { type: string }
        name: { type: string }
        fate: { type: string, enum: [restarts, takeover, no-room, no-operator, sealed, backup, lost, no-lan] }
        code: { type: string, description: The same as `fate` }
        values: { $ref: '#/components/schemas/EffectValues' }
        plain_text: { type: string, description: "The same as `text`, without the commands" }
        cause_code: { type: string, description: "`first-copy` means that the initial transfer is in progress and no action is needed" }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
        needs_paper: { type: boolean, description: "The VM is encrypted, and no helper would remain" }
        warning_code: { type: string, description: "`outbound-inactive` means that the VM would run on another network, where its outbound rules do not apply" }
        shrinks_guests: { type: boolean, description: The VM fits only because guests with `min_memory_bytes` would shrink }
        node: { type: string, description: "The replica's machine, or empty if there is no replica" }
        data_age_ms: { type: integer, description: The age of the replica or backup }
        in_step: { type: boolean, description: The replica is in sync and has a witness }
        blocks: { type: boolean }
        text: { type: string }
        fix: { type: string }
    PoolEffect:
      type: object
      required: [kind, blocks, text, fix]
      properties:
        kind: { type: string, enum: [orphans, admin-key, relay, tunnels, ports, copies, backups, keys, vpn, vm-missing, disk-rewound] }
        code: { type: string, description: The same as `kind` }
        values: { $ref: '#/components/schemas/EffectValues' }
        plain_text: { type: string, description: "The same as `text`, without the commands" }
        cause_code: { type: string }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
        needs_paper: { type: boolean }
        blocks: { type: boolean }
        text: { type: string }
        fix: { type: string }
    EffectValues:
      type: object
      properties:
        vm: { type: string }
        holder: { type: string }
        count: { type: integer }
        usb_devices: { type: integer, description: The number of devices that the VM would start without }
        unmet_label: { type: string, description: "A label that the VM requires and its new machine would not have, as KEY=VALUE" }
    Effect:
      oneOf: [{ $ref: '#/components/schemas/VmEffect' }, { $ref: '#/components/schemas/PoolEffect' }]
      description: "The most serious entry from /v1/what-if/{who}, which `sentence` describes"
    OnlyThere:
      type: object
      required: [kind, name, text, fix]
      properties:
        kind:
          type: string
          enum: [vm, changes, last-replica, admin-key, trash, backups, image, replica]
          description: "`vm` has no usable replica, and `changes` are what its replica may not have. `last-replica` is all that is left of a VM, while the VM of a `replica` is intact"
        name: { type: string, description: "The VM, image or backup destination; empty if it is not known" }
        vm_id: { type: string, description: Present if moving this VM takes the item along }
        scheduled: { type: boolean, description: "For `backups`: the schedule uses this destination" }
        text: { type: string }
        fix: { type: string, description: How to keep it; may be empty }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
        cause_code: { type: string }
    PowerCut:
      type: object
      description: Why the machine may stay off after a long power cut. It does not affect `safe`
      required: [code, text, fix]
      properties:
        code: { type: string, enum: [not-managed, no-battery, wifi-only, no-alarm, no-waker] }
        text: { type: string }
        fix: { type: string }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
        cause_code: { type: string }
    Rights:
      type: string
      description: >-
        A comma-separated list of permissions, or `none`. The default is `host,operate`.
        `host` lets the machine run VMs that others request, `operate`
        lets its users manage all VMs, and `relay` lets it relay traffic for others. `rented` is not a permission: it
        marks a machine that a third party provides and can read.
    Labels: { type: object, maxProperties: 16, additionalProperties: { type: string, maxLength: 63 } }
    Member:
      type: object
      properties:
        id: { type: string }
        fingerprint: { type: string }
        name: { type: string }
    # Defaults are in the descriptions, because openapi-typescript makes a property with `default` required.
    Run:
      type: object
      description: Either `image` or `iso` is required. Flags default to false unless stated otherwise.
      properties:
        id: { type: string, format: uuid, description: A version 7 UUID chosen by the client. Reusing an ID never creates a second VM. Not required for /v1/placement }
        fresh: { type: boolean, description: The ID was newly generated for this request }
        image: { type: string }
        name: { type: string }
        group: { type: string, description: A VM can reach only the VMs in its own group. Omit this field or use `default` for the default group. Use the VM's own ID to isolate it from all other VMs }
        memory_bytes: { type: integer, minimum: 16777216, description: "Defaults to 1 GiB" }
        vcpus: { type: integer, minimum: 1, maximum: 64, description: "Defaults to 1" }
        disk_bytes: { type: integer, description: "If 0, the disk is 20 GiB, or smaller if the node is low on disk space, but never smaller than the image. Defaults to 0" }
        data_disks: { $ref: '#/components/schemas/DataDisks' }
        user: { type: string, description: "Defaults to `ppn`" }
        password_hash: { type: string, description: "The hash of the console password, in crypt(5) format" }
        ssh_keys: { type: array, maxItems: 8, items: { type: string, maxLength: 1024 }, description: One public key per item. Truncated keys are rejected }
        user_data: { type: string, description: "cloud-init user data; at most 64 KiB" }
        user_data_base64: { type: string, description: "The same as `user_data`, base64-encoded, for data that is not valid UTF-8" }
        node: { type: string }
        labels: { $ref: '#/components/schemas/Labels' }
        private: { type: boolean, description: The VM is never placed on a rented machine }
        allow_emulation: { type: boolean }
        thin: { type: boolean, description: "Reserves space only for the data on its disks, plus headroom" }
        priority: { $ref: '#/components/schemas/Priority' }
        io_limit_bytes_per_s: { $ref: '#/components/schemas/IoLimit' }
        iops_limit: { $ref: '#/components/schemas/IopsLimit' }
        min_memory_bytes: { $ref: '#/components/schemas/MinMemory' }
        outbound: { $ref: '#/components/schemas/Outbound' }
        no_internet: { $ref: '#/components/schemas/NoInternet' }
        firmware: { type: string, enum: [bios, uefi], description: Defaults to the image's firmware }
        tpm: { type: boolean, description: Give the VM a TPM 2.0. This setting is permanent }
        encrypted: { type: boolean, description: "Defaults to the pool's setting. For an encrypted VM that is not private, `copy` defaults to `any`" }
        sealed: { type: boolean, description: Encrypt the VM with a key that only sealed machines receive. This setting is permanent }
        isolation_min: { anyOf: [{ $ref: '#/components/schemas/Isolation' }, { type: string, enum: [sealed], description: The same as `sealed` }] }
        cpu_type: { $ref: '#/components/schemas/CpuType' }
        cpu_profile: { $ref: '#/components/schemas/CpuProfile' }
        app: { type: string, description: "The recipe name, if the VM is an app" }
        app_address: { type: string, description: "The protocol for connecting to the app (smb, http or https). The last two may be followed by :PORT" }
        tags: { $ref: '#/components/schemas/Tags' }
        update: { type: string, enum: ["off", nightly], description: When the guest is updated }
        network: { type: boolean, description: "If false, the VM has no network interface. Defaults to true" }
        restart: { type: string, enum: [always, never], description: "Whether to restart the VM after a crash or a power cut. Defaults to `always`" }
        copy: { type: string, enum: ["off", own, any], description: "Where a replica may be stored: nowhere (`off`), on the owner's machines (`own`), or on rented machines too (`any`)" }
        copy_on: { type: string, description: "The only node that may store the replica, or empty for any node" }
        copy_every_s: { type: integer, description: "The interval between replica updates. If 0, it depends on the power source and connection speed" }
        restart_elsewhere: { type: boolean, description: Automatically start the VM from its replica if its machine fails }
        sync: { type: boolean, description: "Synchronous replication, in which each flush waits for the replica. Turning replication off also turns this off" }
        no_backup: { type: boolean, description: Exclude the VM from the pool's backup schedule }
        iso: { type: string, description: "An image in `iso` format to insert as a CD. Without `image`, the disk starts empty, memory defaults to 2 GiB, and the VM does not accept keys, a password or user data" }
        iso2: { type: string, description: A second CD }
        windows: { type: boolean, description: "Use a SATA disk, e1000e network interfaces, CD drives, local time and, with UEFI, firmware that supports Secure Boot. The defaults become 4 GiB of memory, 2 CPUs, a TPM and, with `iso`, a 64 GiB disk" }
        virtio: { type: string, enum: ["off", prepare, "on"], description: "Only with `windows`. `prepare` adds an empty virtio disk, and `on` uses virtio disks and network interfaces" }
        vmgenid: { type: boolean, description: "Only with `windows`. Add a VM generation ID. The default is true" }
        ssd: { type: boolean, description: "Only with `windows`. Report SATA disks as solid state. The default is as for `vmgenid`" }
        lan: { type: boolean, description: Add a second network interface on the node's LAN }
        mac: { type: string, description: "The MAC address of that interface, which implies `lan`. The request fails with `conflict` if the address is in use" }
        vlan: { $ref: '#/components/schemas/Vlan' }
        allow_rented: { type: boolean, description: "Allow PPN to choose a rented machine. Otherwise it does so only if `node` names one, or the pool has no others. It also makes `any` the default of `copy`" }
        vlan_tags: { $ref: '#/components/schemas/VlanTags' }
        wait_ready: { type: boolean, description: "Wait for the first boot to finish. The request fails if, in the meantime, the VM reports a `problem`, stops or is removed, or its node is lost" }
    Tags:
      type: array
      items: { type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9_.=-]{0,62}$" }
      description: >-
        Tags for selecting VMs. They are stored in lower case, sorted and without duplicates, and are limited to 255 characters
        in total, including a separator between them. A change replaces the whole list
    CpuType:
      type: string
      enum: [default, host, Nehalem, Westmere, SandyBridge, IvyBridge, Haswell, Broadwell]
      description: The CPU type, which takes effect the next time the VM starts. For a new VM, `default` is replaced by the newest type that all the owner's Intel machines support. If the value remains `default`, it behaves like `host`
    Priority: { type: integer, minimum: 0, maximum: 100, description: "After a power cut or a failover, VMs with a higher priority start first and get the available memory. The default is 0" }
    IoLimit: { type: integer, minimum: 0, description: "The most bytes per second that the guest may read and write on all its disks together: at least 1 MiB, or 0 for no limit" }
    IopsLimit: { type: integer, minimum: 0, maximum: 10000000, description: "The most read and write operations per second on all its disks together: at least 10, or 0 for no limit" }
    MinMemory: { type: integer, minimum: 0, description: "The size to which PPN may shrink the guest's memory while a machine is down: from 16 MiB to `memory_bytes`, or 0 to never shrink it" }
    Outbound: { type: array, maxItems: 16, items: { type: string }, description: "The IPv4 addresses that the VM can reach through its machine's LAN, each as `ADDRESS[/BITS][:PORT]`. A change replaces the whole list. A new rule fails with `invalid` if all its addresses belong to the pool. Answers are sorted, and omit `/32`. Implies `private`, and cannot be combined with `lan`" }
    Extent: { type: string, enum: [none, some, all], description: "How much of a network the VM can reach. `some` means only what its rules list. Addresses that no rule opens are not counted" }
    Reach:
      type: object
      description: "The machines that are not rented can always reach the VM. `ppn show --json` has this object as each VM's `reach`"
      required: [internet, lan, rules, vms, separated, isolated, complete, crowded, rented, devices, people]
      properties:
        internet: { $ref: '#/components/schemas/Extent' }
        lan: { $ref: '#/components/schemas/Extent' }
        rules:
          type: array
          description: The VM's outbound rules
          items:
            type: object
            required: [range, applies]
            properties:
              range: { type: string, description: "`ADDRESS[/BITS]`" }
              port: { type: integer, description: Absent for all ports }
              applies: { type: boolean }
              skips: { type: array, items: { type: string }, description: "The pool's own addresses and ranges inside the range of a rule that applies. The rule does not open them" }
              cause: { type: string, enum: [machine, lan-interface, published-port, vm-range, other-lan, no-router, too-many], description: "Why the rule does not apply. The first four say what the pool uses the address for, and the others are the VM's `outbound_state`" }
              owner: { type: string, description: The machine or VM that has the address }
        lan_interface:
          type: object
          description: "Everybody on that network can reach the VM while the interface is connected"
          required: [connected, vlan, tags]
          properties:
            connected: { type: boolean }
            vlan: { type: integer, description: 0 for the untagged LAN }
            tags: { type: boolean, description: The guest can also join any VLAN on its machine's cable }
        vms: { type: array, items: { type: object, required: [id, name], properties: { id: { type: string }, name: { type: string } } }, description: "The VMs that it can reach inside the pool's network. They can also reach it" }
        separated: { type: array, items: { type: object, required: [id, name, cause], properties: { id: { type: string }, name: { type: string }, cause: { type: string, enum: [rented, permission] } } }, description: "The other VMs of its group. One of the two VMs is on a rented machine, or on a machine that does not know the other because it does not have `operate`" }
        isolated: { type: boolean, description: "Its group is named after a VM's ID, as `--alone` does, and `vms` is empty" }
        complete: { type: boolean, description: "False if the node that answers does not have `operate`, so that its lists may omit VMs and their addresses" }
        crowded: { type: boolean, description: "The groups on its machine exceed the firewall's limit, so some of `vms` are not reached" }
        rented: { type: boolean, description: Its machine is rented }
        devices: { type: boolean, description: The devices that belong to no person can reach it }
        people: { type: array, items: { type: string }, description: The names of the people whose devices can reach it }
    NoInternet: { type: boolean, description: "The VM cannot reach the internet or resolve its names, apart from what `outbound` lists. Implies `private`, and cannot be combined with `lan`" }
    OutboundRouter: { type: string, description: "The router of the LAN on which `outbound` applies, as `ADDRESS@MAC`. The VM's machine sets it with the first rule. In a change, an empty string selects the router that this machine has now" }
    Vlan: { type: integer, minimum: 0, maximum: 4094, description: "The VLAN of the LAN interface, which implies `lan`, or 0 for the untagged LAN. A change takes effect at the next start, and `lan: false` also removes the VLAN. The VM runs only on wired machines whose `vlans` contain it" }
    VlanTags: { type: string, enum: [unset, drop, pass], description: "What happens to frames that a guest on the untagged LAN tags itself. `drop` is the default for a new LAN interface, and is also set by any request that has `vlan` without this field. `pass` implies `lan`, and needs `vlan` to be 0. `unset` means that there is no LAN interface, or that an older release added it, in which case the tags pass. A change takes effect immediately, and requires the `routers` feature" }
    Vlans: { type: array, maxItems: 12, items: { type: integer, minimum: 1, maximum: 4094 }, description: "The VLANs that the owner has declared for a machine's Ethernet cable. They count only while its `link` is `cable`, and are stored as its label `vlans`. Answers are sorted" }
    CpuProfile:
      type: string
      enum: [default, standard, windows]
      description: Adapts the CPU type to the guest, from the next time the VM starts. For a new Windows VM whose CPU type is `default` or `host`, `default` is replaced by `windows`. If the value remains `default`, it behaves like `standard`
    Isolation: { type: string, enum: [tcg, kvm, kvm+sandbox, sev-snp, tdx] }
    Progress:
      type: object
      required: [stage]
      properties:
        stage: { type: string }
        node: { type: string }
        percent: { type: integer, minimum: 0, maximum: 100 }
        text: { type: string }
    Line:
      type: object
      description: Contains exactly one of these fields
      properties:
        progress: { $ref: '#/components/schemas/Progress' }
        vm: { $ref: '#/components/schemas/Vm' }
        image: { $ref: '#/components/schemas/Image' }
        error: { $ref: '#/components/schemas/Error' }
    Status:
      type: object
      required: [id, name, version, phase]
      properties:
        schema: { type: integer }
        network: { type: string }
        network_id: { type: string }
        id: { type: string }
        fingerprint: { type: string }
        name: { type: string }
        version: { type: string }
        address: { type: string }
        phase: { type: string, description: "`member`, or a description of what the node is doing to become a member. Never empty" }
        phase_code: { type: string, enum: [starting, joining, waiting, admitted, refused, member, revoked], description: The phase in machine-readable form }
        phase_advice: { $ref: '#/components/schemas/Advice' }
        words: { type: string, description: The six words that `ppn joins` shows on a member. Present while this node is waiting to be admitted }
        mesh: { type: string, enum: [starting, kernel, userspace, plain] }
        interface: { type: string }
        listen_port: { type: integer }
        admin: { type: boolean }
        no_recovery: { type: boolean, description: "A single key controls the pool, and there is no recovery key to replace it" }
        admin_key_file: { type: string, description: The path to this node's admin key }
        endpoints:
          type: array
          description: The addresses at which a joining machine can try to reach this node, best first
          items: { type: object, required: [address, port], properties: { address: { type: string }, port: { type: integer } } }
        cordoned: { type: boolean }
        nodes_alive: { type: integer }
        nodes_suspect: { type: integer }
        nodes_dead: { type: integer }
        vms_here: { type: integer }
        vms_running_here: { type: integer }
        joins_waiting: { type: integer }
        log_entries: { type: integer }
        log_head: { type: string }
        uptime_ms: { type: integer }
        gossip: { $ref: '#/components/schemas/GossipStatistics' }
        relay: { $ref: '#/components/schemas/RelayStatistics' }
        udp_blocked: { type: boolean, description: "Relays respond over TCP but not over UDP, which means that this network blocks outgoing UDP" }
        problems: { type: array, items: { $ref: '#/components/schemas/Problem' }, description: "All current problems, most urgent first. Limited to 96 in total, and to 24 for each variant of a code" }
        implied_problems: { type: array, items: { $ref: '#/components/schemas/Problem' }, description: "Problems that result from another problem, such as one for each VM on a failed machine" }
        problems_left_out: { type: integer, description: The number of further problems that did not fit in these two lists }
        alarms: { type: array, items: { $ref: '#/components/schemas/Alarm' }, description: The problems whose codes are listed in the Alarm schema. Absent if there are none }
        findings: { type: array, items: { $ref: '#/components/schemas/Finding' }, description: "The problems and passed checks for alerts, and for this machine's KVM, power and disks" }
        problem_advice: { $ref: '#/components/schemas/Advice' }
        problem: { type: string }
    GossipStatistics:
      type: object
      description: Membership protocol statistics since this node started
      properties:
        packets_sent: { type: integer }
        packets_received: { type: integer }
        membership_bytes_sent: { type: integer, description: Encoded payloads }
        heartbeat_bytes_sent: { type: integer, description: Encoded payloads }
        rejected: { type: integer }
        deferred: { type: integer }
        health: { type: integer }
    RelayStatistics:
      type: object
      description: Present while this node runs a relay. Totals are counted from when the relay started, and the `dropped_` fields count packets. The `tcp_` fields are present if it serves nodes without UDP
      properties:
        port: { type: integer }
        members: { type: integer }
        mailboxes: { type: integer }
        binds: { type: integer }
        forwarded_packets: { type: integer }
        forwarded_bytes: { type: integer }
        dropped_unbound: { type: integer }
        dropped_one_sided: { type: integer }
        dropped_over_rate: { type: integer }
        dropped_forged: { type: integer }
        dropped_not_taken: { type: integer }
        tcp_port: { type: integer }
        tcp_refused: { type: integer }
        tcp_bytes: { type: integer }
        tcp_dropped_packets: { type: integer }
        tcp_connections: { type: integer, description: Currently open }
    Encryption:
      type: object
      required: [schema, "on", default, helpers, paper_seconds, nodes, encrypted_vms, plain_vms, waiting]
      properties:
        schema: { type: integer, enum: [1] }
        "on": { type: boolean, description: The pool has a key }
        default: { type: boolean, description: New VMs are encrypted }
        awaits_swap: { type: boolean, description: "`default` is false, and becomes true as soon as no machine has unencrypted swap. Setting `default` ends the waiting" }
        helpers: { type: array, items: { type: string }, description: The only machines that may act as helpers. An empty list allows any other member }
        paper_seconds: { type: integer, description: How much longer an entered recovery phrase stays loaded on this node }
        takes_backup_key: { type: boolean, description: "Set after a recovery phrase was entered, if this node has /v1/backup-phrase" }
        own_paper: { type: boolean, description: The recovery phrase that was just entered belongs to this pool }
        key_id: { type: string, description: The ID of the pool key. Absent if the pool has no key }
        sealing_key_id: { type: string, description: Absent in a pool without sealed machines }
        was_sealed: { type: boolean, description: "The pool has or once had a sealed machine, so its recovery phrase may unlock sealed VMs" }
        self_sealed: { type: boolean, description: This node is sealed }
        next_key_id: { type: string, description: The `key_id` of the new recovery phrase. Present only while a rotation is unfinished }
        rotations: { type: integer, maximum: 8, description: The number of earlier keys that the current key can unlock }
        rotated_unix_ms: { type: integer, description: "When the last rotation started, or 0 if there was none or the time is unknown" }
        rotate_refusal: { type: string, description: Why this node cannot currently rotate the key. Absent if it can }
        rotate_refusal_advice: { $ref: '#/components/schemas/Advice' }
        rotate_needs_paper: { type: boolean, description: Rotating the key on this node requires the current recovery phrase }
        new_paper_seconds: { type: integer, description: How much longer this node may rotate the key without the current recovery phrase }
        old_key_vms:
          type: array
          description: VMs whose keys are still wrapped with a key from before a rotation
          items:
            type: object
            required: [name, node, trashed]
            properties:
              name: { type: string }
              node: { type: string }
              trashed: { type: boolean }
        encrypted_vms: { type: integer }
        plain_vms: { type: integer }
        nodes:
          type: array
          items:
            type: object
            required: [name, id, fingerprint, self, alive, known, helper, opens, helped_by]
            properties:
              name: { type: string }
              id: { type: string }
              fingerprint: { type: string }
              self: { type: boolean }
              alive: { type: boolean }
              known: { type: boolean, description: "The machine has reported its state since this node started. If false, the remaining fields are estimates" }
              helper: { type: boolean }
              away: { type: boolean, description: The machine is waiting for `ppn unlock NODE`. A rented machine does not act as a helper until then }
              other_key: { type: boolean, description: The machine has a pool key that this node has not accepted. Enter that key's recovery phrase to resolve the conflict }
              behind: { type: boolean, description: "The pool key has been rotated, and this node has not seen the machine use the new key since this node started" }
              opens: { type: string, enum: [itself, paper, away, swap, rented], description: "How the machine's encrypted VMs are unlocked after a reboot. With `swap` or `rented`, they never start" }
              helped_by: { type: array, items: { type: string }, description: "The machine's helpers, any one of which is sufficient" }
        waiting:
          type: array
          items:
            type: object
            required: [name, node, reason]
            properties:
              name: { type: string }
              node: { type: string }
              reason: { type: string }
    Alarm:
      type: object
      required: [code, text, fix]
      properties:
        code: { type: string, description: A code from reference/problems.md }
        text: { type: string, description: What is wrong }
        fix: { type: string, description: What to do }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
        cause_code: { type: string }
    Problem:
      type: object
      required: [code, severity, subject, values, title, text, fix]
      properties:
        code: { type: string, description: Matches a heading in problems.md. Later versions may add more codes }
        severity: { type: string, enum: [error, warning, info] }
        subject: { $ref: '#/components/schemas/ProblemSubject' }
        values: { $ref: '#/components/schemas/ProblemValues' }
        title: { type: string }
        text: { type: string, description: What is wrong }
        fix: { type: string, description: What to do. May be empty }
        cause_code: { type: string }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
    ProblemValues:
      type: object
      description: "The values used in the messages, such as `words`, `cause`, `node`, `vms`, `count` or `copy_unix_ms`. Unknown values are omitted. src/services/problem/core/problems.def lists the values for each code. If a machine is short of disk space, `disk_space_node` names it and `disk_space` is its DiskSpace"
      additionalProperties: true
      properties:
        node: { type: string }
        vm: { type: string }
        vms: { type: array, items: { type: string } }
        cause: { type: string }
        codes: { type: array, items: { type: string }, description: The codes of the problems that an app reports }
        words: { type: string, description: The six words on the machine's screen }
        holder: { type: string, description: The replica's machine }
        entry: { type: string, description: The name of an entry in the trash }
        point: { type: string, description: The name of a recovery point }
        namesake_node: { type: string, description: The machine of a different VM that has the same name }
        in_sync: { type: integer, description: "1 if a restarted VM's replica was in sync. Otherwise absent" }
        has_destination: { type: integer, description: 1 if a pool without backups already has a backup destination. Otherwise absent }
        id: { type: string, description: Identifies a conflict or a model of network card }
        what: { type: string, description: The setting whose changes conflicted }
        kept: { type: string, description: "For a conflict, `removal` or `change` if one side removed the setting, and otherwise `merge`" }
        disk_space: { $ref: '#/components/schemas/DiskSpace' }
        disk_space_node: { type: string }
    DiskSpace:
      type: object
      description: How the space is used on the disk that stores a machine's VMs (see node.md). Absent if PPN stores nothing there.
      required: [vm_bytes, snapshot_bytes, replica_bytes, reserved_bytes, image_bytes, unused_image_bytes, trash_bytes, superseded_bytes, thin_bytes]
      properties:
        vm_bytes: { type: integer }
        snapshot_bytes: { type: integer, description: An upper bound for the part of vm_bytes that snapshots keep }
        replica_bytes: { type: integer }
        reserved_bytes: { type: integer, description: Reserved for the growth of VMs and replicas }
        image_bytes: { type: integer, description: Images that a VM or a replica needs }
        unused_image_bytes: { type: integer }
        trash_bytes: { type: integer, description: Removed VMs }
        superseded_bytes: { type: integer, description: Old disks that were kept after a failover }
        thin_bytes: { type: integer, description: How far thin disks and their replicas can grow beyond their reservations }
    ProblemSubject:
      type: object
      required: [type, id, name]
      properties:
        type: { type: string, enum: [pool, node, vm, device, key] }
        id: { type: string, description: Empty for the pool }
        name: { type: string }
    Selftest:
      type: object
      description: The result of a self-test. See selftest.md for the steps and measurements.
      required: [version, started, finished, passed, steps, machines]
      properties:
        version: { type: integer, enum: [1] }
        started: { type: integer, description: Unix time in seconds }
        finished: { type: integer, description: Unix time in seconds }
        passed: { type: boolean }
        steps:
          type: array
          items:
            type: object
            required: [step, node, result, text]
            properties:
              step: { type: string, description: "One of prepare, boot, network, snapshot, replica, replica-boot, move, backup, restore, interrupted and cleanup. Later versions may add more" }
              node: { type: string }
              result: { type: string, enum: [passed, failed, skipped] }
              text: { type: string }
              cause_code: { type: string }
              next: { $ref: '#/components/schemas/Step' }
              other: { $ref: '#/components/schemas/Step' }
        machines:
          type: array
          description: "Omits machines that are rented, unreachable or too old"
          items:
            type: object
            required: [node, kvm, kernel_wireguard, large_packets, large_packets_tested, flush_ms]
            properties:
              node: { type: string }
              kvm: { type: boolean }
              kernel_wireguard: { type: boolean }
              large_packets: { type: boolean, description: Also false if they were not tested }
              large_packets_tested: { type: boolean }
              flush_ms: { type: number, description: 0 if it was not measured }
    Hardware:
      type: object
      description: See hardware.md for an explanation of the fields. Fields that the machine does not report are omitted.
      required: [ppn_version, virtualization, network, disks, batteries, watchdogs, without_driver]
      properties:
        ppn_version: { type: string }
        kernel: { type: string }
        system: { type: string }
        packages:
          type: array
          items: { type: object, required: [name, version], properties: { name: { type: string }, version: { type: string } } }
        maker: { type: string }
        model: { type: string }
        model_version: { type: string }
        firmware_version: { type: string }
        firmware_date: { type: string }
        cpu: { type: string }
        smt: { type: string }
        tpm_version: { type: string }
        sleep_states: { type: string }
        suspend_modes: { type: string }
        uefi: { type: boolean }
        tpm: { type: boolean }
        iommu: { type: boolean }
        rtc_alarm: { type: boolean }
        charge_limit: { type: boolean }
        hides_disks: { type: boolean }
        memory_bytes: { type: integer }
        celsius: { type: integer }
        virtualization: { type: string, enum: ["on", "off", absent] }
        watchdogs: { type: array, items: { type: string } }
        network:
          type: array
          items: { type: object, properties: { kind: { type: string, enum: [ethernet, wifi] }, id: { type: string }, driver: { type: string }, state: { type: string, enum: [connected, ready, blocked, no-firmware, no-driver] } } }
        disks:
          type: array
          items: { type: object, properties: { name: { type: string }, model: { type: string }, size_bytes: { type: integer }, health: { type: string, enum: [good, failing, asleep, unknown] }, wear_percent: { type: integer } } }
        batteries:
          type: array
          items: { type: object, properties: { maker: { type: string }, model: { type: string }, health_percent: { type: integer }, cycles: { type: integer }, charge_limit_percent: { type: integer } } }
        without_driver:
          type: array
          items: { type: object, properties: { bus: { type: string, enum: [pci, usb] }, id: { type: string }, class: { type: string } } }
    Finding:
      type: object
      required: [code, severity, text, fix]
      properties:
        code: { type: string, description: The code of the problem or passed check. Findings about a VM's state use `vm` instead }
        problem_code: { type: string }
        problem_severity: { type: string, enum: [error, warning, info], description: "The severity of the problem. Like `values`, it is absent for a passed check" }
        values: { $ref: '#/components/schemas/ProblemValues' }
        severity: { type: string, enum: [ok, hint, problem] }
        subject: { $ref: '#/components/schemas/ProblemSubject' }
        text: { type: string }
        fix: { type: string }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
    Node:
      type: object
      required: [id, name, state, incarnation, kvm, memory_total_bytes, memory_free_bytes, labels]
      properties:
        id: { type: string, description: Ed25519 public key }
        name: { type: string }
        fingerprint: { type: string }
        address: { type: string, description: The node's address in the mesh }
        state: { type: string, enum: [alive, suspect, dead, left] }
        state_detail: { type: string }
        unsteady: { type: boolean, description: "The node is responding, but has been down repeatedly or is losing packets. Absent if false" }
        revocation_pending: { type: boolean, description: "The machine has not yet confirmed to this node that it received the latest revocation of a node or device. Present only in the node list, and only if true" }
        epoch: { type: integer, description: Increases each time the node starts }
        incarnation: { type: integer, description: Increases within an epoch each time the node refutes a suspicion that it has failed }
        self: { type: boolean }
        rights: { $ref: '#/components/schemas/Rights' }
        relay_port: { type: integer, description: "The UDP port of the node's relay, while the relay is running" }
        relay_tcp_port: { type: integer, description: "The relay's TCP port, for nodes on networks that block UDP" }
        relayed_bytes: { type: integer, description: The bytes that the machine has sent through the responding node's relay }
        relayed_over_rate_packets: { type: integer, description: The packets from the machine that the relay dropped for exceeding the rate limit }
        arch: { type: string }
        runs_vms: { type: boolean, description: False on architectures other than x86_64 }
        version: { type: string }
        os:
          type: object
          description: Present only for a machine that runs PPN OS
          required: [release, packages_unix_ms]
          properties:
            release: { type: string, description: The first 16 digits of the release's SHA-256 }
            packages_unix_ms: { type: integer, description: The date on which the release's Debian packages were fetched }
        vcpus_per_cpu: { type: integer, description: The total number of vCPUs that the node's VMs may have per host CPU }
        features: { type: array, items: { type: string }, description: "The features that the node's version supports: root-login, default-disk, graceful-remove, guest-problems, uefi, transfer, vm-changes, move, copies, leases, backups, alerts, screen, tpm, figures, web, encryption, cpu-types, backup-places, backup-streams, disk-import, move-to-copy, copy-snapshots, people, https, os-releases, state-keys, sealing, apps, restore-in-place, maintenance, problems, wake, usb-devices, time-zone, hardware, app-actions, wifi-lan, sync, feed, backup-verification, recovery, recovery-points, scrub, lan-changes, rescue, thin-disks, tags, data-disks, cpu-profiles, windows-devices, selftest, priority, io-limits, min-memory, firewall, vlan, routers" }
        ovmf: { type: boolean, description: The UEFI firmware is installed }
        swtpm: { type: boolean, description: Whether swtpm is installed. VMs with a TPM require it }
        router: { type: string, enum: [known, assumed, waiting, unknown], description: "Whether the pool knows the machine's router. `assumed` and `waiting` mean that no router answers. While it is `waiting` or `unknown`, the machine connects no LAN interface and answers for no published port. Omitted for a rented machine, and for one without the `routers` feature" }
        clear_swap: { type: boolean, description: "The node has unencrypted swap, so it cannot run encrypted VMs" }
        cpus: { type: integer }
        memory_total_bytes: { type: integer }
        memory_free_bytes: { type: integer, description: "Free memory, as calculated for VM placement" }
        memory_available_bytes: { type: integer }
        memory_reserved_bytes: { type: integer }
        disk_total_bytes: { type: integer }
        disk_free_bytes: { type: integer }
        disk_space: { $ref: '#/components/schemas/DiskSpace' }
        kvm: { type: string, enum: [none, device, runs, fast, boots] }
        isolation_max: { $ref: '#/components/schemas/Isolation' }
        cloud: { type: string, description: "The hosting provider named in the machine's firmware, such as hetzner. Absent for your own machines" }
        link: { type: string, enum: [unknown, cable, wifi] }
        cordoned: { type: boolean }
        vcpus_reserved: { type: integer }
        load_per_mille: { type: integer, description: The load average per CPU. Other nodes report it when they become busy (1000) or idle (below 500) }
        vm_count: { type: integer }
        power: { type: string, enum: [unknown, mains, battery] }
        battery_percent: { type: integer }
        battery_minutes: { type: integer, description: "The remaining battery time, if the machine is on battery power and can estimate it" }
        lid_closed: { type: boolean }
        throttled: { type: boolean }
        disk_failed: { type: boolean, description: The node cannot write to its disk }
        sealing:
          type: object
          description: The sealing state as seen by the responding node. Only a response from a sealed node can be trusted. Changes are reported in node-updated events.
          required: [state, cause, fix, pinned]
          properties:
            state: { type: string, enum: [sealed, unsealed, "off", rented, no-os, no-uefi, no-tpm, no-iommu, no-uki, shared-cores, unknown, no-quote, bad-quote, old-quote, other-tpm, other-command-line, other-system, other-state, other-loader, other-firmware, other-option-roms] }
            cause: { type: string, description: "Why the machine is not sealed, or empty if it is" }
            fix: { type: string, description: How to fix the cause }
            next: { $ref: '#/components/schemas/Step' }
            other: { $ref: '#/components/schemas/Step' }
            cause_code: { type: string }
            pinned: { type: boolean, description: "The owner has sealed the machine, regardless of its current state" }
        admin_key: { type: boolean, description: Present if the node holds an admin key }
        labels: { $ref: '#/components/schemas/Labels' }
        lease_until_unix_ms: { type: integer, description: When the membership expires unless `ppn seal` renews it. Absent if it never expires }
        labels_by_admin: { type: array, items: { type: string }, description: The keys of the labels that were assigned on admission. The machine cannot change these labels }
        vlans: { $ref: '#/components/schemas/Vlans' }
        seen_ms_ago: { type: integer }
        round_trip_us: { type: integer }
        path: { type: string }
        public_endpoints:
          type: array
          description: The addresses at which the node is reachable from the internet
          items: { type: object, required: [address, port], properties: { address: { type: string }, port: { type: integer } } }
    VmState: { type: string, enum: [prepared, starting, running, paused, stopping, stopped, waiting, failed, trashed, damaged, lost, unknown] }
    LanState: { type: string, enum: [ok, disconnected, no-address, unreachable], description: Absent while unknown }
    Vm:
      type: object
      required: [id, name, node, state, request_id, memory_bytes]
      properties:
        id: { type: string, format: uuid }
        name: { type: string }
        group: { type: string, description: Absent for the default group }
        node: { type: string }
        node_id: { type: string }
        asked_by: { type: string, description: The machine from which the VM was requested }
        by_id_only: { type: boolean, description: "No machine with `operate` has signed the VM's name, so requests to this node must use its ID. Absent if false" }
        state: { $ref: '#/components/schemas/VmState' }
        restart: { type: string, enum: [always, never] }
        trash_hours: { type: integer, description: "For a `trashed` VM, the time until its disk is deleted" }
        last_state: { type: string, description: "For a `lost` VM, its last known state" }
        ready: { type: boolean, description: The first boot has finished }
        request_id: { type: string, format: uuid }
        image: { type: string }
        memory_bytes: { type: integer }
        disk_bytes: { type: integer, description: The size of the system disk }
        data_disks: { $ref: '#/components/schemas/DataDisks' }
        data_disk_offsets: { type: array, items: { type: integer }, description: "Where each data disk starts in the VM's image. A disk can grow until it reaches the next one" }
        vcpus: { type: integer }
        isolation: { $ref: '#/components/schemas/Isolation' }
        created_unix_ms: { type: integer }
        ipv4: { type: string, description: Absent if the VM has no IPv4 address }
        ipv6: { type: string, description: Absent if the VM has no network }
        task: { type: string, description: The kind of task that has locked the VM }
        copy: { type: string, enum: ["off", own, any], description: "Where a replica may be stored: nowhere (`off`), on the owner's machines (`own`), or on rented machines too (`any`)" }
        copy_on: { type: string, description: "The only node that may store the replica, or empty for any node" }
        copy_every_s: { type: integer, description: "The interval between replica updates. If 0, it depends on the power source and connection speed" }
        restart_elsewhere: { type: boolean, description: Automatically start the VM from its replica if its machine fails }
        sync: { type: boolean, description: "Synchronous replication, in which each flush waits for the replica. Turning replication off also turns this off" }
        no_backup: { type: boolean, description: Exclude the VM from the pool's backup schedule }
        iso: { type: string, description: 'The ISO in the first CD drive, or ""' }
        iso2: { type: string }
        from_iso: { type: boolean, description: "The VM was created with an empty disk, and `image` names its installer" }
        windows: { type: boolean }
        virtio: { type: string, enum: ["off", prepare, "on"], description: "The stage of a Windows VM's switch to virtio. Other VMs always use virtio, and show `off`" }
        balloon_state: { type: string, enum: ["off", untested, needs-restart, no-driver, refused, in-use, ready], description: "Whether the guest can shrink to `min_memory_bytes`. A failover counts on it only if this is `ready`. `in-use` means that its programs use more than the minimum" }
        memory_share_bytes: { type: integer, description: "The memory that a shrunk guest may use now, or 0 if it has its full size" }
        boot_memory_bytes: { type: integer, description: "The memory that the guest uses in a boot before it can shrink, or 0 if unknown" }
        saw_virtio: { type: boolean, description: The Windows VM had a virtio disk when it last ran }
        vmgenid: { type: boolean, description: The VM has a VM generation ID }
        ssd: { type: boolean, description: The VM's SATA disks report as solid state }
        copy_state: { type: string, enum: [none, first, current, behind, damaged], description: "A replica can be started if it is `current` or `behind`. It is `behind` if it is much older than it should be, or if its updates keep failing" }
        copy_node: { type: string }
        copy_unix_ms: { type: integer, description: "The replica contains everything that the guest wrote before this time, by the responding machine's clock. The value is 0 if there is no replica" }
        clock_lead_ms: { type: integer, description: The amount subtracted from `copy_unix_ms` because the clock on the VM's machine is ahead. Otherwise absent }
        copy_left_s: { type: integer, description: "The estimated time remaining for the replica's initial transfer. The value is 0 during the first minute, or if no initial transfer is running" }
        copy_note: { type: string, description: Why the replica is missing or out of date }
        sync_state: { type: string, enum: ["off", idle, catching-up, in-step, paused, degraded, waiting, unknown], description: See copies.md#sync-states. The state is `unknown` while the VM's node is not responding }
        sync_cause: { type: string, description: "Why the replica is not in sync: sync-silent, sync-slow, sync-log-full, sync-no-space, sync-too-far, sync-slow-disk, sync-slow-link, sync-old-holder, sync-no-copy or sync-failed" }
        sync_note: { type: string, description: A human-readable explanation of `sync_cause` and what to do about it }
        sync_flush_us: { type: integer, description: "The time taken to write 4 KiB to disk on the replica's machine, or 0 if not measured" }
        sync_bytes_per_s: { type: integer, description: The throughput of large writes to disk on the replica's machine }
        sync_cost: { type: string, description: A human-readable summary of `sync_flush_us` and `sync_bytes_per_s` }
        sync_witnessed: { type: boolean, description: A failover would be able to confirm that no data was lost }
        sync_overdue: { type: boolean, description: The VM has been running for ten minutes without its replica being in sync }
        sync_unflushed: { type: boolean, description: "The VM has `sync` turned on and shares files, but its recipe does not flush them. Absent if false" }
        disk_corrupt: { type: boolean, description: "The qcow2 header or tables of the VM's disk are corrupt" }
        damage_pending_bytes: { type: integer, description: "Damaged data that is waiting for a repair" }
        damage_lost_bytes: { type: integer, description: "Damaged data that cannot be repaired from any verified source" }
        damage_undecided_bytes: { type: integer, description: "Data in which the disk and its replica differ, where either may be correct" }
        damaged_snapshot: { type: string, description: "The name of a damaged snapshot, or an empty string" }
        repairs: { type: integer, description: "How often the disk was repaired on this node. The count starts over after 90 days without a repair" }
        repaired_unix_ms: { type: integer, description: "When the disk was last repaired, or 0" }
        scrubbed_unix_ms: { type: integer, description: "When the last scrub on this node finished, or 0" }
        scrubbing: { type: boolean, description: "A scrub has started and has not finished" }
        merge_note: { type: string, description: Why the temporary files of a move cannot be merged into the disk }
        scrub_note: { type: string, description: Why scrubs or repairs keep failing }
        scrub_overdue: { type: boolean, description: "A scrub has not finished within a week" }
        read_error: { type: boolean, description: "A read has failed, and the disk is being searched for the bad sector" }
        taken_in_step: { type: boolean, description: No data was lost in the failover that brought the VM to its current node }
        divergence: { type: string, description: "Whether a disk in the trash may have writes that a failover missed, or that a removed VM made after it came back: none, possible or confirmed. A confirmed disk does not expire, regardless of `trash_hours`" }
        current_vm: { type: string, description: "Only in the list of the trash: the ID of the VM in the pool that has taken this entry's place, for example through a restore" }
        rewound_vm: { type: string, description: "If this trash entry is the newer state of a VM whose disk went back in time, the ID of that VM. Present until the owner chooses a state. The entry's `divergence` is then `confirmed`" }
        rewound_point: { type: string, description: "The recovery point that restores such an entry in place, or empty if there is none" }
        has_keepers: { type: boolean, description: Automatic failover (`restart_elsewhere`) is active }
        keepers_overdue: { type: boolean, description: "The VM should fail over automatically, but has had no voters for 10 minutes" }
        keeper_note: { type: string, description: "Why `restart_elsewhere` is inactive or `sync` has no witness, or a related warning" }
        backup_unix_ms: { type: integer, description: "When the data in the latest backup that is neither damaged nor suspect was captured, or 0 if there is none" }
        backup_node: { type: string, description: The only machine that can access the latest backup }
        backup_note: { type: string, description: "Why the last backup failed, or does not count as good" }
        proof_unix_ms: { type: integer, description: "When a backup last booted in a restore test, or 0 if never" }
        proof_boot_s: { type: integer }
        proof_app: { type: boolean, description: The VM's app responded during that restore test }
        proof_note: { type: string, description: Why the last restore test failed }
        reason: { type: string }
        problem: { type: string, description: "For a running VM, reports that cloud-init failed or was interrupted, or that the guest is not booting, and gives the likely cause" }
        machine_type: { type: string, description: "The QEMU machine type, such as pc-q35-7.2. Absent until the VM has run" }
        cpu_model: { type: string, description: "The QEMU CPU model used at the last start, such as host" }
        firmware: { type: string, enum: [bios, uefi], description: Absent for a damaged VM }
        tpm: { type: boolean }
        encrypted: { type: boolean }
        sealed: { type: boolean, description: The VM runs only on sealed machines }
        locked: { type: boolean, description: "The VM is encrypted, and its node does not have the key" }
        no_cloud_init: { type: boolean, description: "The guest runs without cloud-init, so it has no IPv6 address and none of PPN's keys" }
        smbios_uuid: { type: string, description: "The UUID that the guest sees. It is the VM's ID, unless the VM replaced another one" }
        lan_mac: { type: string, description: The MAC address of the VM's LAN interface }
        lan_vlan: { type: integer, description: "The VLAN that the VM's LAN interface is on now. It differs from `vlan` while a change is pending, and is 0 on the untagged LAN" }
        private: { type: boolean, description: The VM is never placed on a rented machine }
        thin: { type: boolean, description: "Space is reserved only for the VM's data and some headroom. Omitted if false" }
        data_bytes: { type: integer, description: "The approximate size of a thin VM's disk file, or 0 for other VMs" }
        revision: { type: integer, description: "Increases by one with each change made to the VM, and by more when it is removed. This field and those below are absent if its node lists hundreds of VMs with many labels" }
        required_node: { type: string, description: The node that was requested for the VM. Absent if any node is allowed }
        priority: { $ref: '#/components/schemas/Priority' }
        io_limit_bytes_per_s: { $ref: '#/components/schemas/IoLimit' }
        iops_limit: { $ref: '#/components/schemas/IopsLimit' }
        min_memory_bytes: { $ref: '#/components/schemas/MinMemory' }
        outbound: { $ref: '#/components/schemas/Outbound' }
        no_internet: { $ref: '#/components/schemas/NoInternet' }
        outbound_router: { $ref: '#/components/schemas/OutboundRouter' }
        outbound_state: { type: string, enum: [none, active, other-lan, too-many, no-router], description: "Whether the outbound rules apply now. `none` means that the VM has no rules or is not running. The problem `outbound-inactive` explains the last three" }
        labels: { type: object, additionalProperties: { type: string }, description: The labels that the VM's node must have }
        allow_emulation: { type: boolean }
        isolation_min: { $ref: '#/components/schemas/Isolation' }
        cpu_type: { $ref: '#/components/schemas/CpuType' }
        cpu_profile: { $ref: '#/components/schemas/CpuProfile' }
        cpu_type_limited_by: { type: string, description: "The machine that prevents the use of a newer CPU type. Present only if new VMs also get this VM's type, even though another machine supports a newer one" }
        app: { type: string, description: "The recipe name, if the VM is an app" }
        app_address: { type: string, description: "The protocol for connecting to the app (smb, http or https). The last two may be followed by :PORT" }
        tags: { $ref: '#/components/schemas/Tags' }
        update: { type: string, enum: ["off", nightly], description: When the guest is updated }
        app_url: { type: string, description: 'The address at which users open the app, such as https://wiki.ppn or \\files' }
        health: { type: string, enum: [none, starting, ok, failed], description: Whether the app is responding. `none` means that the VM is not an app or is not running }
        update_unix_ms: { type: integer, description: "When the last update finished, or 0 if never" }
        update_result: { type: string, enum: [none, done, reverted, failed], description: The result is also `failed` if the packages were installed but the recipe's download failed }
        update_note: { type: string, description: Why the last update failed or was reverted }
        reason_advice: { $ref: '#/components/schemas/Advice' }
        problem_advice: { $ref: '#/components/schemas/Advice' }
        copy_note_advice: { $ref: '#/components/schemas/Advice' }
        backup_note_advice: { $ref: '#/components/schemas/Advice' }
        proof_note_advice: { $ref: '#/components/schemas/Advice' }
        update_note_advice: { $ref: '#/components/schemas/Advice' }
        usb_devices:
          type: array
          description: Absent if the VM has no USB devices
          items:
            type: object
            required: [id, name, serial, port, node, state]
            properties:
              id: { type: string, description: "vendor:product" }
              name: { type: string }
              serial: { type: string }
              port: { type: string, description: Empty if any port is allowed }
              node: { type: string, description: The machine that has the device }
              state: { type: string, enum: [waiting, attached, unplugged, elsewhere, needs-restart, failed] }
        disk_usage:
          type: object
          description: Disk usage for an app's data, or for the fullest file system that the guest agent reports. Absent while unknown.
          required: [used_bytes, total_bytes, level, grows_live]
          properties:
            used_bytes: { type: integer }
            total_bytes: { type: integer }
            level: { type: string, enum: [ok, nearly-full, full] }
            grows_live: { type: boolean, description: The guest can use an enlarged disk without a restart }
        lan_address: { type: string, description: The VM's IPv4 address on the LAN. Absent while unknown }
        lan_state: { $ref: '#/components/schemas/LanState' }
        app_problems:
          type: array
          description: Up to three problems reported by the app. Absent if there are none.
          items:
            type: object
            required: [code, severity, message]
            properties:
              code: { type: string }
              severity: { type: string, enum: [warning, error] }
              message: { type: string, description: Empty for an encrypted VM }
        usb_note: { type: string, description: The error for the first failed device in `usb_devices` }
        lan: { type: boolean }
        mac: { type: string, description: "The chosen MAC address, if any. `lan_mac` is the one that the VM has now" }
        vlan: { $ref: '#/components/schemas/Vlan' }
        vlan_tags: { $ref: '#/components/schemas/VlanTags' }
        rescue: { type: boolean, description: The VM boots from its first CD }
        user: { type: string }
        pending:
          type: object
          description: Changes that take effect the next time the guest starts. Absent if there are none
          properties:
            memory_bytes: { type: object, required: [now, next], properties: { now: { type: integer }, next: { type: integer } } }
            vcpus: { type: object, required: [now, next], properties: { now: { type: integer }, next: { type: integer } } }
            disk_bytes: { type: object, required: [now, next], properties: { now: { type: integer }, next: { type: integer } } }
            data_disks: { type: object, required: [now, next], properties: { now: { type: array, items: { type: integer } }, next: { type: array, items: { type: integer } } } }
            lan: { type: object, required: [now, next], properties: { now: { type: boolean }, next: { type: boolean } } }
            rescue: { type: object, required: [now, next], properties: { now: { type: boolean }, next: { type: boolean } } }
            virtio: { type: object, required: [now, next], properties: { now: { type: string }, next: { type: string } } }
            vmgenid: { type: object, required: [now, next], properties: { now: { type: boolean }, next: { type: boolean } } }
            ssd: { type: object, required: [now, next], properties: { now: { type: boolean }, next: { type: boolean } } }
            cpu_type: { type: object, required: [now, next], properties: { now: { type: string }, next: { type: string } } }
            cpu_profile: { type: object, required: [now, next], properties: { now: { type: string }, next: { type: string } } }
            mac: { type: object, required: [now, next], properties: { now: { type: string }, next: { type: string } } }
            vlan: { type: object, required: [now, next], properties: { now: { type: integer }, next: { type: integer } } }
            iso: { type: object, required: [now, next], properties: { now: { type: string }, next: { type: string } } }
            iso2: { type: object, required: [now, next], properties: { now: { type: string }, next: { type: string } } }
    Snapshot:
      type: object
      required: [name, id, created_unix_ms, guest]
      properties:
        name: { type: string }
        id: { type: string, format: uuid, description: The snapshot's tag in the qcow2 file is ppn-ID }
        copied: { type: boolean, description: "The VM's replica contains this snapshot, as last reported by the replica's machine. Present only in the snapshot list" }
        created_unix_ms: { type: integer }
        guest: { type: string, enum: [frozen, running, stopped], description: "The guest's state when the snapshot was taken: `frozen` (its agent had flushed the file systems), `running` (the file systems are as they would be after a power cut) or `stopped` (the VM was off)" }
        vm:
          type: object
          description: The VM's settings when the snapshot was taken. Absent for a snapshot that was recovered from the disk
          properties: { name: { type: string }, memory_bytes: { type: integer }, disk_bytes: { type: integer }, vcpus: { type: integer } }
    DataDisks:
      type: array
      maxItems: 7
      items: { type: integer, minimum: 1048576 }
      description: The sizes of all data disks, in bytes. A change can append disks and increase sizes, and takes effect the next time the VM starts
    TaskId: { type: string, format: uuid, description: Chosen by the client. Repeating a request with the same ID returns the original task }
    Task:
      type: object
      description: A long-running operation. While a task has locked a VM, all other actions on that VM except kill fail with 409.
      required: [id, kind, subject, node, node_id, asked_by, asked_by_id, created_unix_ms, updated_unix_ms, state, finished, cancellable, step, text, notes]
      properties:
        id: { $ref: '#/components/schemas/TaskId' }
        kind: { type: string, example: restart }
        subject: { type: string, description: "The name that the VM, image or node had when the task started" }
        vm_id: { type: string, description: The VM that the task locks }
        node: { type: string, description: The node that runs the task }
        node_id: { type: string }
        asked_by: { type: string }
        asked_by_id: { type: string }
        who: { type: string, description: As in HistoryEntry }
        via: { type: string, enum: [cli, web, device, pool] }
        created_unix_ms: { type: integer }
        updated_unix_ms: { type: integer }
        state: { type: string, enum: [running, cancelling, done, failed, cancelled] }
        finished: { type: boolean }
        cancellable: { type: boolean }
        step: { type: string, description: An identifier for the current step. The possible values depend on `kind` }
        text: { type: string, description: A human-readable description of the current step }
        done_bytes: { type: integer, description: The bytes processed in the current step }
        total_bytes: { type: integer, description: 0 if unknown }
        remaining_s: { type: integer, description: "The estimated time until a restore, or a restore test, has read its backup. Absent if unknown" }
        notes: { type: array, items: { type: string }, description: Human-readable notes }
        notes_advice: { type: array, items: { $ref: '#/components/schemas/Advice' }, description: Advice for the note at the same index. This array may be shorter than `notes` }
        result: { $ref: '#/components/schemas/TaskResult' }
        error: { $ref: '#/components/schemas/Error' }
    TaskVm:
      type: object
      description: A VM in the result of a task. Some tasks return all the fields of Vm
      additionalProperties: true
      properties:
        id: { type: string }
        name: { type: string }
        node: { type: string }
        state: { type: string }
        to: { type: string, description: The node that it moved to }
        why: { type: string, description: Why it did not move }
        why_advice: { $ref: '#/components/schemas/Advice' }
    TaskResult:
      type: object
      description: The fields depend on the kind of task. The operation that starts it describes them, including any that are not listed here
      additionalProperties: true
      properties:
        message: { type: string }
        copy_warning: { $ref: '#/components/schemas/CopyWarning' }
        copy_warning_advice: { $ref: '#/components/schemas/Advice' }
        vm: { $ref: '#/components/schemas/TaskVm' }
        snapshot: { $ref: '#/components/schemas/Snapshot' }
        selftest: { $ref: '#/components/schemas/Selftest' }
        target: { type: string }
        way: { type: string }
        paused_ms: { type: integer }
        moved: { type: array, items: { $ref: '#/components/schemas/TaskVm' } }
        left: { type: array, items: { $ref: '#/components/schemas/TaskVm' } }
        away: { type: array, items: { $ref: '#/components/schemas/TaskVm' } }
        changed: { type: boolean }
        old_ports: { type: string }
        warnings:
          type: array
          description: Network access that an imported or restored VM has lost. Each text is also a note of the task
          items:
            type: object
            required: [code, text]
            properties:
              code: { type: string, description: "`outbound-dropped`: the VM has none of the original's outbound rules" }
              text: { type: string }
        read_bytes: { type: integer }
        repaired_bytes: { type: integer }
        boot_s: { type: integer }
        verified_bytes: { type: integer }
        data_bytes: { type: integer }
        sign: { type: string }
        backup:
          description: The backup that was created, or the ID of the one that was tested
          oneOf:
            - type: string
            - type: object
              properties:
                id: { type: string }
                place: { type: string }
                time_unix_ms: { type: integer }
                data_bytes: { type: integer }
                new_bytes: { type: integer }
        place: { type: string }
        verification: { $ref: '#/components/schemas/BackupVerification' }
        damage:
          type: object
          required: [lost_bytes, gaps, lost_files]
          properties:
            lost_bytes: { type: integer }
            gaps: { type: array, items: { type: object, required: [offset, bytes], properties: { offset: { type: integer }, bytes: { type: integer } } } }
            lost_files: { type: array, items: { type: string } }
        repaired_images: { type: integer }
        replica_scrubbed: { type: boolean }
        replica_repaired: { type: boolean }
        remains: { type: array, items: { type: string } }
        remains_advice: { type: array, items: { $ref: '#/components/schemas/Advice' }, description: Advice for the item of `remains` at the same index }
        in_step: { type: boolean, description: No data was lost in the failover }
        items: { type: array, items: { $ref: '#/components/schemas/RestoreItem' } }
        node: { type: string }
        state: { type: string }
        cause_code: { type: string }
        next: { $ref: '#/components/schemas/Step' }
        other: { $ref: '#/components/schemas/Step' }
    Join:
      type: object
      required: [id, fingerprint, name, words]
      properties:
        id: { type: string }
        fingerprint: { type: string }
        name: { type: string }
        address: { type: string, description: The address that the request came from }
        asked_unix_ms: { type: integer }
        invited: { type: boolean }
        invite_key: { type: string, description: "The public key of its invite in hex, if it has one" }
        outside: { type: boolean, description: "A new machine is asking from outside the office, so its admission needs `rights`: `host,rented`, or `host,operate` for your own machine" }
        lease_ended: { type: boolean, description: "The machine's membership has expired, and resumes when its lease is renewed" }
        words: { type: string, description: Six words that are also shown on the joining machine }
        wg_key: { type: string, description: The machine's WireGuard key in hex }
        wg_proof_key: { type: string, description: The same key in its signing form (Ed25519) }
        wg_proof_signature: { type: string, description: Proves that the machine has the private key }
        arch: { type: string, description: "This field and the following ones describe the machine, as in Node" }
        runs_vms: { type: boolean }
        version: { type: string }
        cpus: { type: integer }
        vcpus_per_cpu: { type: integer }
        memory_total_bytes: { type: integer }
        disk_total_bytes: { type: integer }
        kvm: { type: string }
        isolation_max: { $ref: '#/components/schemas/Isolation' }
        link: { type: string }
        cloud: { type: string }
        cordoned: { type: boolean }
        os: { type: object, properties: { release: { type: string }, packages_unix_ms: { type: integer } } }
        features: { type: array, items: { type: string } }
        labels: { $ref: '#/components/schemas/Labels' }
    Entry:
      type: object
      required: [id, time_unix_ms, effective]
      properties:
        id: { type: string }
        kind: { type: string }
        author: { type: string }
        author_name: { type: string }
        sequence: { type: integer }
        time_unix_ms: { type: integer }
        subject: { type: string, description: "The subject of the entry. For an invite, this is the invite's ID" }
        subject_id: { type: string }
        effective: { type: boolean, description: False if the entry is overridden by later or higher-priority entries }
        text: { type: string }
        parents: { type: array, items: { type: string } }
    Image:
      type: object
      required: [sha256, size_bytes, here, nodes, used_by]
      properties:
        name: { type: string, description: Absent if the image has no name }
        sha256: { type: string }
        size_bytes: { type: integer }
        virtual_bytes: { type: integer }
        format: { type: string, description: "qcow2, raw or iso" }
        firmware: { type: string, enum: [bios, uefi] }
        here: { type: boolean }
        nodes: { type: array, items: { type: string } }
        damaged: { type: boolean, description: Present if the copy on this node is damaged }
        used_by: { type: integer }
        added_unix_ms: { type: integer }
    Needs:
      type: object
      description: The resources that a step reserves on a node. A negative number means that the step frees resources
      properties:
        memory_bytes: { type: integer }
        vcpus: { type: integer }
        disk_bytes: { type: integer }
    Planned:
      type: object
      description: For each node's name, the sum of the `needs` of earlier steps. A preview assumes that those steps have been carried out
      additionalProperties: { $ref: '#/components/schemas/Needs' }
    Row:
      type: object
      required: [id, node, fits]
      properties:
        id: { type: string }
        node: { type: string }
        fits: { type: boolean }
        rank: { type: integer }
        needs: { $ref: '#/components/schemas/Needs' }
        reason_advice: { $ref: '#/components/schemas/Advice' }
        reason: { type: string }
    Path:
      type: object
      properties:
        schema: { type: integer }
        id: { type: string }
        node: { type: string }
        path: { type: string }
        endpoint: { type: string }
        handshake_ms_ago: { type: integer }
        round_trip_us: { type: integer }
        loss_per_mille: { type: integer }
        received_bytes: { type: integer }
        sent_bytes: { type: integer }
        reason: { type: string }
        advice: { type: string }
        advice_advice: { $ref: '#/components/schemas/Advice' }
        since_ms_ago: { type: integer, description: How long this path has been in use. Absent if no path has been confirmed to work }
        mtu: { type: integer, description: The MTU for packets to that node inside the mesh }
        relay: { type: string, description: Name of the relay }
        candidates:
          type: array
          description: All paths that were tried, starting with the path in use and followed by the others, best first
          items: { $ref: '#/components/schemas/PathCandidate' }
    PathCandidate:
      type: object
      properties:
        path: { type: string }
        endpoint: { type: string }
        relay: { type: string }
        state: { type: string, enum: [used, spare, narrow, resting, lost, silent, no-relay, no-mailbox, peer-away] }
        reason: { type: string, description: Why this path is not in use }
        round_trip_us: { type: integer }
        loss_per_mille: { type: integer, description: "Packet loss over the last 64 pings, counting only those since the first reply" }
        answered_ms_ago: { type: integer, description: Absent if no reply was ever received on this path }
        asked: { type: integer }
        answered: { type: integer }
        mtu: { type: integer }
    HistoryEntry:
      type: object
      required: [id, time_unix_ms, who, via, node, action, subject, result]
      properties:
        id: { type: string, description: Stays the same when the result changes }
        time_unix_ms: { type: integer }
        who: { type: string, description: "A user or device. Empty for actions by PPN itself" }
        via: { type: string, enum: [cli, web, device, pool], description: "`cli` means any program that uses the socket, and `pool` means an automatic action by PPN" }
        node: { type: string, description: The node on which the action was requested }
        "on": { type: string, description: "The node that stores the entry, if different from `node`" }
        action: { type: string, example: add image }
        subject: { type: string }
        result: { type: string, enum: [running, done, failed, cancelled, unknown] }
        error: { type: object, required: [code], properties: { code: { type: string }, message: { type: string, description: Omitted if it might contain a secret } } }
        note: { type: string, description: "Details of the action, such as which backup was deleted" }
        item: { type: string, description: "For an app's action, the folder, login or job that it names. Omitted if the VM is encrypted" }
        within_item: { type: boolean, description: The action applied to a path inside `item`. The path is not recorded }
        approved: { type: boolean, description: "The request failed with the code `signature`, and the device's passkey then approved it. The approved request is recorded separately" }
        task: { $ref: '#/components/schemas/TaskId' }
    Event:
      type: object
      description: Every event except `overrun` has both `time_monotonic_ns` and `time_unix_ms`
      required: [type]
      properties:
        type: { type: string, enum: [node-alive, node-suspect, node-dead, node-left, node-updated, join-requested, join-ended, log-entry, vm-updated, vm-removed, alarm, task-updated, synced, overrun, heartbeat, status, problems, what-if, node-removed, paths-changed, history, replica-times] }
        time_monotonic_ns: { type: integer }
        time_unix_ms: { type: integer }
        node: { type: string, description: The node's name }
        node_id: { type: string }
        detail: { $ref: '#/components/schemas/Node' }
        vm: { $ref: '#/components/schemas/Vm' }
        join: { $ref: '#/components/schemas/Join' }
        alarm: { $ref: '#/components/schemas/Alarm' }
        entry: { anyOf: [{ $ref: '#/components/schemas/Entry' }, { $ref: '#/components/schemas/HistoryEntry' }] }
        status: { $ref: '#/components/schemas/Status' }
        problems: { type: array, items: { $ref: '#/components/schemas/Problem' }, description: "The full list of problems from the status, sent initially and after each change. Requires all=1" }
        what_if: { $ref: '#/components/schemas/WhatIf' }
        times: { type: object, additionalProperties: { type: integer }, description: "The new `copy_unix_ms` of VMs on `node`, by VM ID. Requires brief=1" }
        task: { $ref: '#/components/schemas/Task' }

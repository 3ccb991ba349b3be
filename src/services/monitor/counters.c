// SPDX-License-Identifier: ISC
#include "services/monitor/counters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/hash.h"
#include "lib/host/facts.h"
#include "lib/host/host_read.h"
#include "lib/os/os_file.h"

enum {
    /* the size of a /proc file; enough for about ten thousand devices */
    TABLE_MAX = 4 * 1024 * 1024,
    SENSORS_MAX = 4 /* per chip; the first usually measures the whole package */
};

/* Returns NULL if the file cannot be read. The caller frees the result. */
static char *read_table(const char *root, const char *name)
{
    char path[HOST_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    (void)snprintf(path, sizeof(path), "%s/proc/%s", root, name);
    return os_file_read(path, TABLE_MAX, &bytes, &size, NULL) == PPN_OK ? (char *)bytes : NULL;
}

static uint64_t ticks_to_ms(uint64_t ticks)
{
    return ticks * 1000 / (uint64_t)sysconf(_SC_CLK_TCK);
}

/* ---- disks and network cards ---- */

struct sum {
    uint32_t count;
    uint64_t in_bytes, out_bytes;
    uint64_t names; /* changes when a device is added or removed */
};

static void add(struct sum *sum, const struct metrics_device *device)
{
    sum->count++;
    sum->in_bytes += device->in_bytes;
    sum->out_bytes += device->out_bytes;
    sum->names +=
        ppn_hash64((struct ppn_hash_key){0, 0}, ppn_slice(device->name, strlen(device->name)));
}

static void set_pair(struct metrics_reading *reading, enum metric in, enum metric out,
                     const struct sum *sum)
{
    if (sum->count == 0)
        return;
    reading->value[in] = sum->in_bytes;
    reading->value[out] = sum->out_bytes;
    reading->source[in] = reading->source[out] = sum->names;
}

/* Only hardware devices count, because partitions, RAID, bridges and tunnels would count the same
 * bytes again. */
static bool is_hardware(const char *root, const char *class, const char *name)
{
    char path[HOST_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/sys/%s/%s/device", root, class, name);
    return os_file_exists(path);
}

/* A hidden device is one path to a multipath NVMe disk, which has an entry of its own. */
static bool is_hidden(const char *root, const char *disk)
{
    char path[HOST_PATH_MAX];
    uint64_t hidden = 0;
    (void)snprintf(path, sizeof(path), "/sys/block/%s/hidden", disk);
    return host_read_number(root, path, &hidden) && hidden != 0;
}

static void count_disks(const char *root, struct metrics_reading *reading)
{
    char *table = read_table(root, "diskstats");
    struct metrics_device disk;
    struct sum sum = {0};
    for (const char *at = table; at != NULL && metrics_next_disk(&at, &disk);)
        if (is_hardware(root, "block", disk.name) && !is_hidden(root, disk.name))
            add(&sum, &disk);
    set_pair(reading, METRIC_DISK_READ, METRIC_DISK_WRITE, &sum);
    free(table);
}

void host_count_network(const char *root, struct metrics_reading *reading, host_interface_fn *each,
                        void *context)
{
    char *table = read_table(root, "net/dev");
    struct metrics_device interface;
    struct sum nics = {0}, others = {0};
    for (const char *at = table; at != NULL && metrics_next_interface(&at, &interface);) {
        each(context, &interface);
        if (strcmp(interface.name, "lo") != 0 && strncmp(interface.name, "ppn", 3) != 0)
            add(is_hardware(root, "class/net", interface.name) ? &nics : &others, &interface);
    }
    /* A container has no physical NIC, so its virtual interfaces count instead. */
    set_pair(reading, METRIC_RECEIVE, METRIC_TRANSMIT, nics.count > 0 ? &nics : &others);
    free(table);
}

/* ---- temperature ---- */

struct sensors {
    const char *folder, *label; /* `label` is the file that gives each entry's kind */
    const char *kinds;          /* each with a space on both sides */
    bool numbered;
};

/* In order of preference. Disk sensors are left out, because reading one may wake the disk. */
static const struct sensors sensors[] = {
    {"/sys/class/hwmon", "name", " coretemp k10temp k8temp zenpower via_cputemp cpu_thermal ",
     true},
    {"/sys/class/thermal", "type", " x86_pkg_temp cpu-thermal acpitz ", false}};

static bool is_wanted(const char *root, const struct sensors *class, const char *entry)
{
    char path[HOST_PATH_MAX], text[HOST_TEXT_MAX], word[64];
    (void)snprintf(path, sizeof(path), "%s/%s/%s", class->folder, entry, class->label);
    if (!host_read(root, path, text))
        return false;
    (void)snprintf(word, sizeof(word), " %.32s ", text);
    return strstr(class->kinds, word) != NULL;
}

/* Returns tenths of a degree, or 0 if there is no sensor. Broken sensors report 0 or 255
 * degrees. */
static uint64_t hottest(const char *root, const struct sensors *class)
{
    struct host_names names;
    uint64_t most = 0;
    host_list(root, class->folder, &names);
    for (uint32_t i = 0; i < names.count; i++) {
        if (!is_wanted(root, class, names.names[i]))
            continue;
        for (uint32_t n = 1; n <= (class->numbered ? SENSORS_MAX : 1); n++) {
            char path[HOST_PATH_MAX], file[32] = "temp";
            uint64_t milli = 0;
            if (class->numbered)
                (void)snprintf(file, sizeof(file), "temp%u_input", n);
            (void)snprintf(path, sizeof(path), "%s/%s/%s", class->folder, names.names[i], file);
            if (host_read_number(root, path, &milli) && milli / 100 > most &&
                milli / 100 <= metric_max(METRIC_TEMPERATURE))
                most = milli / 100;
        }
    }
    return most;
}

void host_count_machine(const char *root, struct metrics_reading *reading)
{
    char *table = read_table(root, "stat");
    uint64_t ticks = 0, tenths = 0;
    if (table != NULL && metrics_read_cpu(table, &ticks, &reading->cpus))
        reading->value[METRIC_CPU] = ticks_to_ms(ticks);
    free(table);
    count_disks(root, reading);
    for (size_t i = 0; tenths == 0 && i < sizeof(sensors) / sizeof(sensors[0]); i++)
        tenths = hottest(root, &sensors[i]);
    if (tenths != 0)
        reading->value[METRIC_TEMPERATURE] = tenths;
}

/* A thread's scheduler statistics change whenever it runs, so they identify its sleep. */
static void note_blocked(void *context, const char *thread)
{
    struct metrics_reading *reading = context;
    struct metrics_process process;
    char text[HOST_TEXT_MAX];
    uint64_t wait_ns = 0;

    if (reading->blocked == 0 && host_attribute(thread, "stat", text) &&
        metrics_read_process(text, &process) && process.state == 'D' &&
        host_attribute(thread, "schedstat", text) && metrics_read_thread_wait(text, &wait_ns))
        reading->blocked = ppn_hash64((struct ppn_hash_key){0, 0}, ppn_slice(text, strlen(text)));
}

void host_count_process(const char *root, pid_t pid, struct metrics_reading *reading)
{
    char path[64], text[HOST_TEXT_MAX];
    struct metrics_process process;
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    if (!host_read(root, path, text) || !metrics_read_process(text, &process))
        return;
    reading->value[METRIC_CPU] = ticks_to_ms(process.busy_ticks);
    reading->source[METRIC_CPU] = process.start_ticks;
    reading->value[METRIC_MEMORY] = process.resident_pages * (uint64_t)sysconf(_SC_PAGESIZE);
    reading->stopped = process.state == 'T';

    (void)snprintf(path, sizeof(path), "/proc/%d/task/*", (int)pid);
    host_each(root, path, note_blocked, reading);
}

void host_count_cpu_wait(const char *root, pid_t pid, const pid_t *threads, uint32_t count,
                         struct metrics_reading *reading)
{
    char path[64], text[HOST_TEXT_MAX];
    uint64_t sum_ns = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t wait_ns = 0;
        (void)snprintf(path, sizeof(path), "/proc/%d/task/%d/schedstat", (int)pid, (int)threads[i]);
        if (!host_read(root, path, text) || !metrics_read_thread_wait(text, &wait_ns))
            return;
        sum_ns += wait_ns;
    }
    reading->value[METRIC_CPU_WAIT] = sum_ns / 1000000;
}

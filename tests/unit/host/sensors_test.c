// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/random.h"
#include "lib/host/battery.h"
#include "lib/host/hardware.h"
#include "lib/host/sensors.h"
#include "lib/os/os_file.h"

static char root[] = "/tmp/ppn-sensors-XXXXXX";

/* Takes "NAME=TEXT" for each file. */
#define PLANT(folder, ...) plant(folder, (const char *const[]){__VA_ARGS__, NULL})
static void plant(const char *folder, const char *const *files)
{
    char path[512];
    for (; *files != NULL; files++) {
        const char *text = strchr(*files, '=');
        (void)snprintf(path, sizeof(path), "%s/%s", root, folder);
        cr_assert_eq(os_directory_make_all(path, 0700, NULL), PPN_OK);
        (void)snprintf(path, sizeof(path), "%s/%s/%.*s", root, folder, (int)(text - *files),
                       *files);
        FILE *file = fopen(path, "we");
        cr_assert(file != NULL && fprintf(file, "%s\n", text + 1) > 0 && fclose(file) == 0);
    }
}

static void make_root(void)
{
    cr_assert_not_null(mkdtemp(root));
}

static void remove_root(void)
{
    cr_assert_eq(os_directory_remove("/tmp", root + strlen("/tmp/"), NULL), PPN_OK);
}

TestSuite(sensors, .init = make_root, .fini = remove_root);

#define ZONE "sys/class/thermal/thermal_zone"

Test(sensors, only_a_critical_trip_point_is_a_limit)
{
    cr_expect_eq(host_heat(root).celsius, 0);
    PLANT(ZONE "0", "temp=61000", "trip_point_0_type=passive", "trip_point_0_temp=55000",
          "trip_point_1_type=critical", "trip_point_1_temp=103000");
    PLANT(ZONE "1", "temp=128000", "trip_point_0_type=critical", "trip_point_0_temp=105000");
    PLANT(ZONE "2", "temp=20000", "trip_point_0_type=hot", "trip_point_0_temp=-274000");
    PLANT(ZONE "3", "temp=-273200", "trip_point_0_type=critical", "trip_point_0_temp=99000");
    cr_expect(host_heat(root).celsius == 61 && !host_heat(root).near_limit);
    PLANT(ZONE "0", "temp=98000");
    cr_expect(host_heat(root).celsius == 98 && host_heat(root).near_limit);
}

Test(sensors, intel_names_its_limit_and_amd_does_not)
{
    PLANT("sys/class/hwmon/hwmon0", "name=nvme", "temp1_input=84850", "temp1_crit=84850");
    PLANT("sys/class/hwmon/hwmon1", "name=coretemp", "temp1_input=96000", "temp1_crit=105000");
    cr_expect(host_heat(root).celsius == 96 && !host_heat(root).near_limit);
    PLANT("sys/class/hwmon/hwmon2", "name=k10temp", "temp1_input=95125");
    cr_expect(host_heat(root).near_limit);
}

Test(sensors, throttling_is_a_rising_counter_or_a_slowed_processor)
{
    static const char cpu[] = "sys/devices/system/cpu/cpu3/thermal_throttle";
    PLANT(cpu, "core_throttle_count=4711", "package_throttle_count=20");
    PLANT("sys/class/thermal/cooling_device0", "type=Fan", "cur_state=3");
    PLANT("sys/class/thermal/cooling_device1", "type=Processor", "cur_state=0");
    struct host_heat before = host_heat(root), now = before;
    cr_expect(!host_throttled(NULL, &now) && !host_throttled(&before, &now));
    PLANT(cpu, "package_throttle_count=21");
    now = host_heat(root);
    cr_expect(host_throttled(&before, &now));
    PLANT("sys/class/thermal/cooling_device1", "cur_state=2");
    now = host_heat(root);
    cr_expect(host_throttled(NULL, &now));
}

#define SUPPLY "sys/class/power_supply/"

Test(sensors, the_most_worn_battery_of_the_machine_counts)
{
    PLANT(SUPPLY "AC", "type=Mains", "online=1");
    PLANT(SUPPLY "BAT2", "type=Battery", "energy_full=0", "energy_full_design=0");
    PLANT(SUPPLY "hidpp_battery_0", "type=Battery", "scope=Device", "charge_full=1000",
          "charge_full_design=2000000");
    cr_expect_eq(host_worst_battery(root), 0);
    PLANT(SUPPLY "BAT0", "type=Battery", "energy_full=24530000", "energy_full_design=23480000");
    cr_expect_eq(host_worst_battery(root), 100);
    PLANT(SUPPLY "BAT1", "type=Battery", "charge_full=2312000", "charge_full_design=5605000");
    cr_expect_eq(host_worst_battery(root), 41);
    PLANT(SUPPLY "BAT1", "charge_full=0");
    cr_expect_eq(host_worst_battery(root), 1);
}

static struct host_hardware facts;

static void read_hardware(const char *log)
{
    json_auto_t *report = host_hardware(root, log, NULL, &facts);
    cr_assert(json_is_array(json_object_get(report, "network")));
}

Test(sensors, the_log_tells_off_from_absent)
{
    read_hardware("");
    cr_expect(facts.virtualization == HOST_VT_ABSENT && facts.memory_bytes == 0);
    read_hardware("SVM disabled (by BIOS) in MSR_VM_CR\n");
    cr_expect_eq(facts.virtualization, HOST_VT_OFF);
    PLANT("proc", "cpuinfo=processor\t: 0\nmodel name\t: AMD A8-7410\nflags\t\t: fpu svm_lock");
    read_hardware("");
    cr_expect_eq(facts.virtualization, HOST_VT_ABSENT);
    PLANT("proc", "cpuinfo=processor\t: 0\nflags\t\t: fpu svm svm_lock");
    read_hardware("");
    cr_expect_eq(facts.virtualization, HOST_VT_ON);
    read_hardware("kvm: support for 'kvm_amd' disabled by bios\n");
    cr_expect_eq(facts.virtualization, HOST_VT_OFF);
}

#define PCI "sys/bus/pci/devices/0000:"

Test(sensors, a_nic_without_an_interface_is_missing_firmware_or_a_driver)
{
    PLANT(PCI "02:00.0", "class=0x028000", "vendor=0x8086", "device=0x24fd");
    PLANT(PCI "03:00.0", "class=0x028000", "vendor=0x14e4", "device=0x43a0", "bcma0:1=");
    read_hardware("iwlwifi 0000:02:00.0: Direct firmware load for iwlwifi-8265-36.ucode failed "
                  "with error -2\nb43-phy0 ERROR: FOUND UNSUPPORTED PHY (Analog 12, Type 11 (AC))");
    cr_assert_eq(facts.nic_count, 2);
    cr_expect(facts.nics[0].wifi && facts.nics[0].state == HOST_NIC_NO_FIRMWARE);
    cr_expect_eq(facts.nics[1].state, HOST_NIC_NO_DRIVER);
    cr_expect_str_eq(facts.nics[1].id, "14e4:43a0");
}

/* iwlwifi logs a failure for each version of its firmware that it tries before the right one. */
Test(sensors, a_nic_with_an_interface_works_unless_its_switch_is_off)
{
    static const char log[] =
        "iwlwifi 0000:02:00.0: firmware: failed to load iwlwifi-22.ucode (-2)";
    PLANT(PCI "02:00.0", "class=0x028000", "vendor=0x8086", "device=0x24fd");
    PLANT(PCI "02:00.0/net/wlan0", "carrier=0");
    PLANT("sys/class/net/wlan0/device", "class=0x028000", "vendor=0x8086", "device=0x24fd");
    PLANT("sys/class/net/wlan0/phy80211/rfkill1", "hard=0");
    PLANT("sys/class/net/wwan0", "device=", "uevent=DEVTYPE=wwan");
    read_hardware(log);
    cr_expect(facts.nic_count == 1 && facts.nics[0].state == HOST_NIC_READY);
    PLANT("sys/class/net/wlan0/phy80211/rfkill1", "hard=1");
    read_hardware(log);
    cr_expect(facts.nics[0].wifi && facts.nics[0].state == HOST_NIC_BLOCKED);
}

Test(sensors, raid_mode_hides_disks_only_if_linux_cannot_reach_them)
{
    PLANT(PCI "00:17.0", "class=0x010400", "driver=", "remapped_nvme=0");
    read_hardware("");
    cr_expect_not(facts.hides_disks);
    PLANT(PCI "05:00.0", "class=0x010400");
    read_hardware("");
    cr_expect(facts.hides_disks);
}

Test(sensors, any_text_of_the_firmware_stays_one_printable_line)
{
    PLANT("sys/class/dmi/id", "sys_vendor=  Acer\x1b[2J\xff  \nmore", "product_name=    ");
    json_auto_t *report = host_hardware(root, "", NULL, &facts);
    cr_expect_str_eq(ppn_json_text(report, "maker"), "Acer?[2J?");
    cr_expect_null(json_object_get(report, "model"));
}

/* Firmware and devices choose what these files hold. */
Test(sensors, any_bytes_give_a_printable_report_without_serial_numbers)
{
    static const char *const files[][2] = {{"sys/class/dmi/id", "product_name"},
                                           {"sys/class/watchdog/watchdog0", "identity"},
                                           {"sys/block/sda", "size"},
                                           {"sys/block/sda/device", "model"},
                                           {SUPPLY "BAT0", "model_name"},
                                           {SUPPLY "BAT0", "energy_full"},
                                           {SUPPLY "BAT0", "energy_full_design"},
                                           {SUPPLY "BAT0", "cycle_count"},
                                           {PCI "00:19.0", "class"},
                                           {"proc", "cpuinfo"},
                                           {ZONE "0", "temp"},
                                           {"sys/class/net/eth0/device", "vendor"}};
    PLANT("sys/class/dmi/id", "product_serial=SECRET", "product_uuid=SECRET");
    PLANT("sys/block/sda/device", "serial=SECRET", "wwid=SECRET");
    PLANT("sys/class/net/eth0", "address=SECRET");
    PLANT(SUPPLY "BAT0", "type=Battery", "serial_number=SECRET");
    for (uint64_t seed = 0; seed < 100; seed++) {
        struct ppn_random dice;
        ppn_random_init(&dice, seed);
        for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
            char line[400] = "";
            bool digits = ppn_random_below(&dice, 2) == 0;
            int size = snprintf(line, sizeof(line), "%s=model name\t: ", files[i][1]);
            size = seed % 4 == 0 ? size : (int)strlen(files[i][1]) + 1;
            for (uint64_t left = ppn_random_below(&dice, digits ? 24 : 300); left > 0; left--)
                line[size++] = (char)(digits ? '0' + ppn_random_below(&dice, 10)
                                             : 1 + ppn_random_below(&dice, 255));
            line[size] = '\0';
            PLANT(files[i][0], line);
        }
        json_auto_t *report = host_hardware(root, "", NULL, &facts);
        char *text = json_dumps(report, JSON_ENSURE_ASCII);
        cr_assert(text != NULL && json_object_get(report, "disks") != NULL, "seed %lu", seed);
        cr_assert(strstr(text, "SECRET") == NULL && strstr(text, "\\u00") == NULL, "%s", text);
        cr_assert(host_worst_battery(root) <= 100, "seed %lu", seed);
        free(text);
    }
}

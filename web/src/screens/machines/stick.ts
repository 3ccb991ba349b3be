// Validates and writes ppn.txt, the settings file of a PPN OS machine, which src/lib/input/stick.c reads. Pure.

/** The keys are the same as in the file. An empty string means that the setting is omitted. */
export type Settings = Record<"name" | "wifi" | "wifi-password" | "address" | "gateway" | "advertise" | "erase" | "erase-for-vms", string>;

export const NO_SETTINGS: Settings = {
  name: "",
  wifi: "",
  "wifi-password": "",
  address: "",
  gateway: "",
  advertise: "",
  erase: "",
  "erase-for-vms": "",
};

const bytes = (text: string) => new TextEncoder().encode(text).length;

/** The number of bits in an IP address, or 0 if the text is not an address. */
function bitsOf(text: string): number {
  const numbers = text.split(".");
  if (numbers.length === 4 && numbers.every((number) => /^(0|[1-9]\d*)$/.test(number) && Number(number) < 256)) return 32;
  try {
    return /^[\da-f:]+$/i.test(text) && new URL(`http://[${text}]`).hostname !== "" ? 128 : 0;
  } catch {
    return 0;
  }
}

/** An IP address as 32 or 128 binary digits, or "" if the text is not an address. */
function binary(ip: string): string {
  const digits = (groups: string[], radix: number, width: number) =>
    groups
      .filter(Boolean)
      .map((group) => parseInt(group, radix).toString(2).padStart(width, "0"))
      .join("");
  if (bitsOf(ip) !== 128) return bitsOf(ip) === 32 ? digits(ip.split("."), 10, 8) : "";
  const [head = "", tail = ""] = ip.split("::").map((half) => digits(half.split(":"), 16, 16));
  return head.padEnd(128 - tail.length, "0") + tail;
}

function isIn(ip: string, network: string): boolean {
  const [base = "", length] = network.split("/");
  return bitsOf(ip) === bitsOf(base) && binary(ip).startsWith(binary(base).slice(0, Number(length)));
}

/** False for a netmask, a reserved address, and the first and last addresses of an IPv4 network. */
const isHost = (ip: string, network: string): boolean =>
  !["0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/3", "::/127", "ff00::/8"].some((reserved) => isIn(ip, reserved)) &&
  !(bitsOf(ip) === 32 && isIn(ip, network) && /^(00+|11+)$/.test(binary(ip).slice(Number(network.split("/")[1]))));

/** Trims the values, except for the Wi-Fi name and password, in which spaces may be significant. */
export const tidy = (typed: Settings): Settings => ({
  ...typed,
  name: typed.name.trim(),
  address: typed.address.trim(),
  gateway: typed.gateway.trim(),
  advertise: typed.advertise.trim(),
  erase: typed.erase.trim(),
  "erase-for-vms": typed["erase-for-vms"].trim(),
});

/** Returns the first error that would make the machine reject the file. The machine would report it only after the installation. */
export function mistakeIn({
  name,
  wifi,
  "wifi-password": password,
  address,
  gateway,
  advertise,
  erase,
  "erase-for-vms": second,
}: Settings): string | undefined {
  const [ip = "", length = bitsOf(ip) === 32 ? "24" : "", ...more] = address.split("/");
  const network = `${ip}/${length}`;
  const rules: [value: string, right: boolean, words: string][] = [
    [
      name,
      /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(name),
      "Use only lowercase letters, digits and hyphens in the name, for example attic-2.",
    ],
    [
      wifi + password,
      !/[\p{Cc}\p{Cs}]/u.test(wifi + password),
      "The Wi-Fi name or password contains an invisible character. Type it again.",
    ],
    [wifi, bytes(wifi) <= 32, "The Wi-Fi name is too long. Check it against the list of networks on your phone."],
    [password, wifi !== "", "Enter the Wi-Fi name as well."],
    [
      password,
      (bytes(password) >= 8 && bytes(password) <= 63) || /^[\da-f]{64}$/i.test(password),
      "The Wi-Fi password must be 8 to 63 characters long.",
    ],
    [
      address,
      more.length === 0 && /^[1-9]\d*$/.test(length) && Number(length) <= bitsOf(ip),
      "Enter the address in the form 192.168.1.20/24.",
    ],
    [
      address,
      bitsOf(gateway) === bitsOf(ip) && gateway !== ip && isHost(gateway, network),
      "Enter the router’s own address, such as 192.168.1.1.",
    ],
    [
      address,
      isHost(ip, network),
      "That is a netmask, a network address or a reserved address. Enter an address for this machine, such as 192.168.1.20/24.",
    ],
    [
      address,
      Number(length) === bitsOf(ip) || [network, "fe80::/10", "169.254.0.0/16"].some((near) => isIn(gateway, near)),
      `The router is outside the network ${network}. Correct one of the addresses, or the number after the slash. If your provider gave you both addresses, use /${bitsOf(ip)}.`,
    ],
    [gateway, address !== "", "Enter both a static IP address and a router, or leave both empty."],
    [
      advertise,
      bitsOf(advertise) > 0 || /^(?![\d.]+$)[a-z\d][a-z\d.-]{0,252}$/i.test(advertise),
      "Enter the public address in the form 203.0.113.7 or server.example.org.",
    ],
    [
      erase + second,
      [erase, second].every((serial) => /^[ -~]{0,128}$/.test(serial)),
      "That is not a valid serial number. Boot the machine from the USB stick to see the serial numbers of its disks.",
    ],
    [
      second,
      erase !== "" && erase !== second,
      "To use a second disk for VMs, you must also specify the system disk. Enter two different serial numbers.",
    ],
  ];
  return rules.find(([value, right]) => value !== "" && !right)?.[2];
}

/** Quoting preserves every character of a value. The byte order mark stops old versions of Notepad from guessing the encoding. */
export function stickFile(settings: Settings, invite: string): string {
  const lines = Object.entries({ ...settings, invite })
    .filter(([, value]) => value !== "")
    .map(([key, value]) => `${key} = "${value}"`);
  return ["\uFEFF# Settings for PPN OS. Anyone who has this file can join the pool.", ...lines, ""].join("\r\n");
}

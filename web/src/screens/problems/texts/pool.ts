// The pool's setup, alerts and releases.
import type { Texts } from "../text.ts";

export const POOL: Texts = {
  "no-vms": { title: "Nothing is running yet", says: "Choose an app or an operating system, and PPN picks a machine for it." },
  "one-machine": {
    title: "Add a second machine",
    says: "Any old laptop or PC can hold replicas, so that your VMs survive the failure of this one.",
  },
  "no-alerts": { title: "Get notified about problems", says: "PPN can send you an email or a message on your phone when something fails." },
  "alerts-failing": {
    title: "Alerts through {channel} are failing",
    says: "You may miss problems, because {node} could not send them.",
    more: "Fix the cause, and then send a test alert.",
  },
  "mail-password-exposed": {
    title: "Change the mail password of {channel}",
    says: "An older version of PPN gave this password to a rented machine, whose provider could have read it.",
    more: "Change the password at your mail provider. Then remove the channel and add it again.",
  },
  "alerts-office-only": {
    title: "Nobody could report an outage of the whole office",
    says: "Rented machines do not get your mail password, and have no other way to alert you.",
    more: "Add an ntfy or webhook channel.",
  },
  "no-time-zone": {
    title: "The pool has no time zone",
    says: "Machines with PPN OS use UTC, so nightly backups and updates may run during your working day.",
  },
  "settings-conflict": {
    title: "Two changes to {what} conflicted",
    says: "PPN kept the safer choice[ for the {fields}], so check the result and change it again if you need to.",
    more: "The changes were made on machines that could not reach each other[ ({nodes})]. The choice that grants less access or deletes less wins. If neither does, the later one wins.",
    cases: [
      {
        when: { is: ["kept", "removal"] },
        title: "A change to {what} was discarded",
        says: "It had been removed on another machine, and stays removed.",
        more: "This happened on machines that could not reach each other[ ({nodes})]. If the removal was a mistake, set it up again.",
      },
      {
        when: { is: ["kept", "change"] },
        title: "The removal of {what} was undone",
        says: "It was changed on another machine in the meantime, so remove it again if you no longer need it.",
        more: "This happened on machines that could not reach each other[ ({nodes})].",
      },
    ],
  },
  "settings-limit": {
    title: "The pool is close to its settings limit",
    says: "At the limit[ of {limit} settings], you can no longer add people, notes or alert channels.",
    more: "Removed settings also count, so edit a person instead of removing them and adding them again.",
  },
  "release-ready": {
    title: "A new release of PPN OS[ ({version})] is ready",
    says: "Approve it when it is convenient for your machines to reboot, one at a time.",
  },
  "feed-refused": {
    title: "The release feed was rejected",
    says: "Nothing was changed, so check again later, and ask the feed’s publisher if this persists.",
    other: "Change the feed’s address or key only if its publisher gives you a new one.",
    cases: [{ when: { next: "follow-feed" }, says: "Get the feed’s key from its publisher, and enter it again." }],
  },
  "feed-silent": {
    title: "The release feed is unavailable",
    says: "Check the internet connection, because the pool may be missing security fixes[ after {days} days without news].",
    other: "If the feed has moved, enter its new address.",
  },
  "feed-download": { title: "The new release cannot be downloaded", says: "{node} keeps trying to download it." },
};

// What mount(8) and systemd act on themselves, and what holds for every mount anyway.
const passive =
  /^(defaults|rw|auto|noauto|nofail|_netdev|nouser|users?|user=.*|nosuid|nodev|noatime|nodiratime|relatime|exec|async|x-.*|comment=.*)$/;

/**
 * Turns the arguments that mount(8) gives to a helper, `SOURCE DIR -o a,b=c`, into those of `quorumfs mount`. Options are
 * named like the flags. Unknown ones become unknown flags, which the parser refuses.
 */
export function mountHelperArguments(args: readonly string[]): readonly string[] {
  const translated = args.flatMap((argument, index) => {
    // -n is about /etc/mtab, -s permits us to ignore unknown options, and -v would make the daemon log every call.
    if (["-o", "-n", "-s", "-v"].includes(argument)) return [];
    if (argument === "-f") return "--dry-run";
    return args[index - 1] === "-o" ? argument.split(",").flatMap(flagOf) : argument;
  });
  return ["mount", "--daemon", ...translated];
}

function flagOf(option: string): string | [] {
  if (passive.test(option)) return [];
  return option === "ro" ? "--read-only" : `--${option.replace(/^[^=]*/, (name) => name.replaceAll("_", "-"))}`;
}

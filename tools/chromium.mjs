// Finds Chromium without installing anything: $CHROMIUM_BIN, the PATH, an earlier download, else Debian's package with what the machine
// lacks for it. As a program it prints the answer: `{ "path": … }` or, where none can be had, `{ "why": … }`.
import { chmodSync, existsSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { missing, quiet, unpack, unpackedFolder } from './debian-packages.mjs';

const names = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];
const runs = (path) => /^(Chromium|Google Chrome) \d/.test(quiet(path, ['--version']).stdout ?? '');

/** The path of the program, or a sentence saying why there is none. */
function findChromium() {
  const { CHROMIUM_BIN: given, CHROMIUM_MISSING: why } = process.env;
  // Somebody looked already, and it takes long to look in vain.
  if (why) return { why };
  if (given && runs(given)) return { path: given };
  const onPath = (process.env.PATH ?? '')
    .split(delimiter)
    .flatMap((folder) => names.map((name) => join(folder, name)));
  const earlier = join(unpackedFolder('chromium'), 'chromium');
  for (const path of [...onPath, earlier]) if (existsSync(path) && runs(path)) return { path };
  const { folder, why: whyNot } = unpack('chromium', packages, (unpacked) => runs(launcher(unpacked)));
  return folder === undefined
    ? { why: `there is no Chromium on the PATH, and ${whyNot}` }
    : { path: join(folder, 'chromium') };
}

/** It, a font, and all that they need and the machine doesn't have. */
function packages() {
  const wanted = ['chromium', 'fonts-dejavu-core'];
  const lacking = missing(...wanted);
  return lacking.length > 0 ? lacking : wanted;
}

/** Debian's own looks for libraries and fonts where they would have been installed. */
function launcher(folder) {
  const path = join(folder, 'chromium');
  const fonts = join(folder, 'fonts.conf');
  writeFileSync(
    fonts,
    '<fontconfig><include ignore_missing="yes">/etc/fonts/fonts.conf</include><dir prefix="relative">usr/share/fonts</dir><alias><family>sans-serif</family><prefer><family>DejaVu Sans</family></prefer></alias><cachedir prefix="xdg">fontconfig</cachedir></fontconfig>\n',
  );
  writeFileSync(
    path,
    `#!/bin/sh
here=$(dirname "$(readlink -f "$0")")
export LD_LIBRARY_PATH=$(printf '%s:' "$here"/usr/lib/*-linux-gnu* "$here"/usr/lib/*-linux-gnu*/pulseaudio "$here"/lib/*-linux-gnu*)
export FONTCONFIG_FILE="$here/fonts.conf"
exec "$here/usr/lib/chromium/chromium" "$@"
`,
  );
  chmodSync(path, 0o755);
  return path;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) console.log(JSON.stringify(findChromium()));

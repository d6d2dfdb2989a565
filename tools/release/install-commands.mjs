// The docs install the packages from tarballs until they are on npm. This file recognises those commands, and
// converts them for the first release.

/** Matches the tarballs in a command. The group holds the packages' short names, separated by commas. */
export const tarballPattern = /\.\.\/actor\/tarballs\/actor-\{?([a-z,-]+)\}?-0\.0\.0\.tgz/g;

/**
 * Returns the page with its commands changed to install from npm.
 * @param {string} page
 */
export const installFromNpm = (page) =>
  page
    .replaceAll(/^(# Not on npm yet: .*|npm run pack:packages --prefix actor)\n/gm, '')
    .replaceAll(
      /npx --yes file:\S+actor-create-0\.0\.0\.tgz (\S+) --tarballs \S+( --web)?/g,
      (_, name, web) => `npm create @actor ${name}${web ? ' -- --web' : ''}`,
    )
    .replaceAll(tarballPattern, (_tarballs, names) => `@actor/${names.replaceAll(',', ' @actor/')}`);

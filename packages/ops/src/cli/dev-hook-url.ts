// A published package keeps this module at its path, so that it finds the file beside it.

export const devHookUrl: string = new URL('dev-hook.js', import.meta.url).href;

// Loads the only build of msgpackr that never uses its native addon, even if the application does. The addon
// (msgpackr-extract 3.0.7) can return wrong strings while another thread loads it, because that resets a table which all
// threads share. This build also has its own buffer.

import type * as Msgpackr from 'msgpackr';
// oxlint-disable-next-line typescript/ban-ts-comment -- an ambient declaration would not reach the projects that import this source
// @ts-expect-error -- this entry point has the same API as the main one, but no types
import * as untyped from 'msgpackr/index-no-eval';

export const msgpackr = untyped as Pick<typeof Msgpackr, 'Packr' | 'Unpackr' | 'RESET_BUFFER_MODE'>;

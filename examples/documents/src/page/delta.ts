// Quill's `Delta` class. Under Node.js's module resolution, Quill's types describe it as the module that contains it.

import { Delta as Exported } from 'quill';

export const Delta = Exported as unknown as typeof Exported.default;
export type Delta = InstanceType<typeof Delta>;

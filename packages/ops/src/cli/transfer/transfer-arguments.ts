// Parses the operands and options of `export` and `import`.

import type { ExportSelection } from '@actor/core/internal';
import { usageError } from '../shell.ts';

export const transferOptions = {
  type: { type: 'string' },
  id: { type: 'string' },
  replace: { type: 'boolean' },
  messages: { type: 'string' },
  'allow-inconsistent': { type: 'boolean' },
  'dry-run': { type: 'boolean' },
  abandon: { type: 'boolean' },
} as const;

type OptionName = keyof typeof transferOptions;
type TransferValues = {
  readonly [N in OptionName]?: (typeof transferOptions)[N]['type'] extends 'string' ? string : boolean;
};

/** The choices of the operator. */
export interface ImportChoices extends ExportSelection {
  readonly replace: boolean;
  readonly allowsInconsistent: boolean;
  readonly messages: 'send' | 'skip' | undefined;
  /** True to stop after the check. */
  readonly isDryRun: boolean;
}

export interface TransferCommand extends ImportChoices {
  readonly file: string;
  /** True for `import --abandon`, which has no file. */
  readonly abandons: boolean;
}

/**
 * Returns undefined for any other command.
 * @throws {@link CliError} for a usage error, such as one of these options with another command.
 */
export function readTransferCommand(
  name: string,
  operands: readonly string[],
  values: TransferValues,
): TransferCommand | undefined {
  const all = Object.keys(transferOptions) as OptionName[];
  const supported = name === 'import' ? all : name === 'export' ? ['type', 'id'] : [];
  const unsupported = all.find((option) => values[option] !== undefined && !supported.includes(option));
  if (unsupported !== undefined) throw usageError(`--${unsupported} is not an option of "${name}".`);
  if (supported.length === 0) return undefined;
  const [file = ''] = operands;
  const { type, id, messages } = values;
  const abandons = values.abandon === true;
  const hasOtherOption = all.some((one) => values[one] !== undefined && one !== 'abandon' && one !== 'type');
  if (abandons && (operands.length > 0 || hasOtherOption))
    throw usageError('Usage: import --abandon [--type TYPE].');
  if (!abandons && (operands.length !== 1 || file === '' || file === '-'))
    throw usageError(`Usage: ${name} FILE [--type TYPE [--id ID]].`);
  if (id !== undefined && type === undefined) throw usageError('--id needs --type.');
  if (messages !== undefined && messages !== 'send' && messages !== 'skip')
    throw usageError(`--messages must be send or skip, not "${messages}".`);
  return {
    file,
    abandons,
    type,
    id,
    messages,
    replace: values.replace === true,
    allowsInconsistent: values['allow-inconsistent'] === true,
    isDryRun: values['dry-run'] === true,
  };
}

/** The benchmarks that are whole programs with their own options, each in the folder of its name. */
export const programNames: readonly string[] = [
  'balance',
  'documents',
  'entities',
  'growth',
  'nodes',
  'replay',
  'rolling',
  'space',
  'tickets',
  'trials',
];

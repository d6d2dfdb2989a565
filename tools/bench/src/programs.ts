/** The benchmarks that are whole programs with their own options, each in the folder of its name. */
export const programNames: readonly string[] = [
  'balance',
  'counts',
  'documents',
  'entities',
  'features',
  'growth',
  'nodes',
  'replay',
  'rolling',
  'tickets',
  'trials',
];

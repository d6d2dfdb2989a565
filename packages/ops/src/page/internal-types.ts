// Recognizes the entity types and protocols that the library adds, so that the application's own come first.

export const isInternalType = (name: string): boolean =>
  /^(cluster-(topics|gateway)|workflow-(limit|pauses|places|backlogs|worker|pages-.+))$/.test(name);

export const compareInternalLast = (a: string, b: string): number =>
  Number(isInternalType(a)) - Number(isInternalType(b));

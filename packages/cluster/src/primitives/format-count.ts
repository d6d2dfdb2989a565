// Formats counts for log and error messages.

/** Returns the count followed by the singular or plural noun, such as "1 entity" or "2 entities". */
export const formatCount = (count: number, singular: string, plural: string): string =>
  `${count} ${count === 1 ? singular : plural}`;

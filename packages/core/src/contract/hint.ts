// Puts a sentence into the compiler's errors, which print a type's name and arguments.

/** A type without members. Intersected with another type, it adds the text to the errors about that type. */
export type Hint<Text extends string> = { readonly [Key in never]: Text };

// Tables of numeric constants for hot paths.

/**
 * Copies a table of constants into an object that has its own V8 hidden class.
 *
 * A plain object literal would share its hidden class with other literals that start with the same
 * keys. If any of those literals stores a number above 2^31, V8 deprecates the shared class, but
 * the table goes on using it. V8 would then optimize and deoptimize the code that reads the table
 * endlessly, and that code would run twenty times slower.
 */
export function constants<const Numbers extends Readonly<Record<string, number>>>(
  numbers: Numbers,
): Numbers {
  class Constants {}
  return Object.assign(new Constants(), numbers)
}

// The two values of a worker's option `replay`, in both of which the generated handlers run.

export type Mode = 'exact' | undefined

/** For `describe.each`. */
export const modes: readonly (readonly [name: string, Mode])[] = [
  ['by default', undefined],
  ['in the exact mode', 'exact'],
]

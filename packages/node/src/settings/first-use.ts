// Tells a broker that has started before any queue call of the first such call. Until then it forms
// no cluster, because a later `startBroker` may have other options.

/** Shared with the broker's thread, which reads it whenever it polls the other instances. */
export type UseFlag = Int32Array

export const unusedReason =
  'no cluster was found, and a new one forms only when an instance uses a queue or calls ' +
  'defaultBroker() or startBroker()'

export function newUseFlag(): UseFlag {
  return new Int32Array(new SharedArrayBuffer(4))
}

export function markUsed(flag: UseFlag | undefined): void {
  if (flag !== undefined) Atomics.store(flag, 0, 1)
}

export function isUnusedYet(flag: UseFlag | undefined): boolean {
  return flag !== undefined && Atomics.load(flag, 0) === 0
}

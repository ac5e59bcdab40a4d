// Tells whoever runs the broker whether a stop without a hand-over may leave data behind. They must
// know that in advance, because a broker that has crashed or hangs can no longer say it (PILOT-7).

import type { MetadataImage } from '../metadata/index.ts'
import { mustHandOver } from './departure.ts'

export class HandOverDuty {
  readonly name = 'hand-over duty'
  readonly #brokerId: number
  readonly #self: { readonly brokerEpoch: number }
  #tell: ((isDue: boolean) => void) | undefined
  #told: boolean | undefined

  /** `self.brokerEpoch` is -1 until the metadata has reached this process's registration. */
  constructor(brokerId: number, self: { readonly brokerEpoch: number }) {
    this.#brokerId = brokerId
    this.#self = self
  }

  watch(tell: (isDue: boolean) => void, image: MetadataImage): void {
    this.#tell = tell
    this.publish({ after: image })
  }

  publish({ after }: { readonly after: MetadataImage }): void {
    // Older metadata must not overrule what the broker said before it crashed.
    if (this.#tell === undefined || this.#self.brokerEpoch < 0) return
    const isDue = mustHandOver(this.#brokerId, after)
    if (isDue !== this.#told) this.#tell(isDue)
    this.#told = isDue
  }

  /** The hand-over has ended, and nothing is left behind. */
  fulfilled(): void {
    this.#tell?.(false)
    this.#tell = undefined
  }
}

// The interfaces through which request handlers use the metadata and the active controller.

import type { Random } from '@klamm/base'
import type { Controller, MetadataImage, Outcome } from '../metadata/index.ts'

/** The metadata as this broker has applied it. */
export interface MetadataService {
  readonly image: MetadataImage
  /** The id of the quorum leader as known to this broker; -1 if unknown. */
  readonly controllerId: number
  /** See `ControllerWatch.problem`. */
  readonly noController?: string | undefined
}

/** The inputs that a controller operation needs besides the metadata. */
export interface DecisionContext {
  readonly nowMs: number
  readonly random: Random
  /** The metadata log offset at which the operation's records will be appended. */
  readonly nextOffset: number
}

/** Access to the controller, while this broker is the active one. */
export interface ControllerService {
  /**
   * Runs the controller operation `decide` immediately, and resolves with its reply once its
   * records and all earlier ones are committed. Rejects with KafkaError NOT_CONTROLLER if this
   * broker is not the active controller. Rejects with REQUEST_TIMED_OUT if it loses that role
   * before the commit, in which case the operation may or may not take effect.
   */
  run<Reply>(
    decide: (controller: Controller, context: DecisionContext) => Outcome<Reply>,
  ): Promise<Reply>
  /**
   * Resolves once a majority of the voters confirms that this broker is still the active
   * controller. Otherwise rejects with KafkaError NOT_CONTROLLER, because another controller may
   * have changed the metadata.
   */
  confirm(): Promise<void>
}

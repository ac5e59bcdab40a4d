// The type of a row in acl-table.ts: the permissions that one API requires.

import type { ApiSchema, ItemOf, RequestOf, ResponseOf } from '@klamm/protocol'
import type { AclContext, RequiredAcl } from './required-acls.ts'

/** An array field of a request, such as its topics, whose items are authorized individually. */
export interface Items {
  readonly requestField: string
  /** The name of the corresponding list in the response. */
  readonly responseField: string
  readonly need: RequiredAcl<unknown>
}

export interface AccessRow<S extends ApiSchema = ApiSchema> {
  /** The permission required for the request as a whole. */
  readonly whole?: RequiredAcl<RequestOf<S>>
  /**
   * Set if the response may take minutes. The permission for the request as a whole (`whole`) is
   * then checked again before the response is sent.
   */
  readonly isLongRunning?: boolean
  readonly items?: readonly Items[]
  /** Removes from the response any data that the client may not see. */
  filterResponse?(
    response: ResponseOf<S>,
    context: AclContext,
    request: RequestOf<S>,
  ): ResponseOf<S>
  /** Describes further permissions that `filterResponse` or the handler itself checks. */
  readonly additionalChecks?: string
}

/**
 * Pairs an array field of a request, such as `topics`, with a permission check (`need`). The
 * compiler verifies that the check accepts the array's element type.
 */
type ItemsOf<S extends ApiSchema> = {
  [Asked in keyof RequestOf<S>]: {
    readonly requestField: Asked
    readonly responseField: keyof ResponseOf<S>
    readonly need: RequiredAcl<ItemOf<RequestOf<S>[Asked]>, RequestOf<S>>
  }
}[keyof RequestOf<S>]

interface Definition<S extends ApiSchema> extends Omit<AccessRow<S>, 'items'> {
  readonly items?: readonly ItemsOf<S>[]
}

/** The schema argument serves only for type inference. */
export function row<S extends ApiSchema>(_schema: S, definition: Definition<S>): AccessRow {
  // The cast is safe: the `Definition` type ensures that each permission check in `items` accepts
  // the elements of the request array named by its `requestField`.
  return definition as AccessRow
}

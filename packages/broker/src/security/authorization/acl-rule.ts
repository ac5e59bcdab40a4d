// The type of a row in acl-table.ts: the permissions that one API requires.

import type { ApiSchema, ItemOf, RequestOf, ResponseOf } from '@klamm/protocol'
import type { AclContext, RequiredAcl } from './required-acls.ts'

/** An array field of a request, such as its topics, whose items are authorized individually. */
export interface Items {
  readonly requestField: string
  /** The response field that holds the results for the elements of `requestField`. */
  readonly responseField: string
  readonly need: RequiredAcl<unknown>
}

export interface AccessRow<S extends ApiSchema = ApiSchema> {
  /** The permission required for the request as a whole. */
  readonly whole?: RequiredAcl<RequestOf<S>>
  /**
   * Set if the request may take minutes to complete. The broker then repeats the `whole` permission
   * check just before it sends the response.
   */
  readonly isLongRunning?: boolean
  readonly items?: readonly Items[]
  /** Removes from the response any data that the client may not see. */
  filterResponse?(
    response: ResponseOf<S>,
    context: AclContext,
    request: RequestOf<S>,
  ): ResponseOf<S>
  /** For the documentation only. Describes the ACL checks in `filterResponse` or the handler. */
  readonly additionalChecks?: string
}

/**
 * Specifies the permission check for each element of an array in a request, such as `topics`. The
 * compiler verifies that the check in `need` accepts the element type of that array.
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
  // This cast is safe. `AccessRow` differs from `Definition` only in having less precise types. The
  // compiler has already checked `definition` against the precise ones.
  return definition as AccessRow
}

// The one place that enforces the required ACLs in acl-table.ts. Passes only the authorized items
// of a request (its topics or groups, for example) to the handler, adds errors for the denied
// items, and filters the response.

import {
  type ApiSchema,
  type ErrorName,
  errorCodes,
  KafkaError,
  type RequestOf,
  type ResponseOf,
} from '@klamm/protocol'
import type { AccessRow, Items } from '../security/authorization/acl-rule.ts'
import { accessTable } from '../security/authorization/acl-table.ts'
import { CloseConnection, type Handler, noResponse, type RequestContext } from './handler.ts'

type Request = RequestOf<ApiSchema>
type Response = ResponseOf<ApiSchema>
type Answer = Response | typeof noResponse

/** A denied request item and its index in the request's list. */
interface DeniedItem {
  readonly items: Items
  readonly index: number
  readonly item: unknown
  readonly error: ErrorName
}

/**
 * Calls `handler.handle` after checking the ACLs that the API requires. Throws KafkaError if the
 * whole request is denied. The handler's synchronous part runs before this returns.
 */
export function handleAllowed<Services>(
  handler: Handler<Services>,
  services: Services,
  context: RequestContext,
  request: Request,
): Answer | Promise<Answer> {
  const row: AccessRow = accessTable[handler.schema.name]
  mustBeAllowed(row, context, request)
  const refused = refusedItems(row, context, request)
  const allowed = refused.length === 0 ? request : withoutDeniedItems(request, refused)
  const answer = handler.handle(services, context, allowed)
  if (refused.length === 0 && row.isLongRunning !== true && row.filterResponse === undefined)
    return answer
  return completed(row, handler, context, request, allowed, refused, answer)
}

function mustBeAllowed({ whole }: AccessRow, context: RequestContext, request: Request): void {
  const error = whole?.authorizationError(request, context, request)
  if (error !== undefined) throw new KafkaError(error, `needs ${whole?.text}`)
}

function refusedItems({ items = [] }: AccessRow, context: RequestContext, request: Request) {
  const refused: DeniedItem[] = []
  for (const each of items) {
    listOf(request, each.requestField).forEach((item, index) => {
      const error = each.need.authorizationError(item, context, request)
      if (error !== undefined) refused.push({ items: each, index, item, error })
    })
  }
  return refused
}

/** The request without the denied items. */
function withoutDeniedItems(request: Request, refused: readonly DeniedItem[]): Request {
  const allowed: { [name: string]: unknown } = { ...request }
  for (const { requestField } of new Set(refused.map(({ items }) => items))) {
    const gone = new Set(
      refused.flatMap(each => (each.items.requestField === requestField ? [each.index] : [])),
    )
    allowed[requestField] = listOf(request, requestField).filter((_item, index) => !gone.has(index))
  }
  return allowed
}

async function completed<Services>(
  row: AccessRow,
  handler: Handler<Services>,
  context: RequestContext,
  request: Request,
  allowed: Request,
  refused: readonly DeniedItem[],
  answer: Answer | Promise<Answer>,
): Promise<Answer> {
  const response = await answer
  if (response === noResponse) {
    // A Produce request with acks=0 gets no response, so the only way to report the denial is to
    // close the connection.
    if (refused.length > 0) throw new CloseConnection('produce with acks=0: authorization failed')
    return response
  }
  if (row.isLongRunning === true) mustBeAllowed(row, context, request)
  const shown = row.filterResponse?.(response, context, allowed) ?? response
  return refused.length === 0 ? shown : withDenialErrors(handler, context, request, shown, refused)
}

/** Inserts errors for the denied items into the response, at their positions in the request. */
function withDenialErrors<Services>(
  handler: Handler<Services>,
  context: RequestContext,
  request: Request,
  response: Response,
  refused: readonly DeniedItem[],
): Response {
  const complete: { [name: string]: unknown } = { ...response }
  for (const items of new Set(refused.map(each => each.items))) {
    const { requestField, responseField } = items
    const answers = [...listOf(response, responseField)].reverse()
    const merged: unknown[] = []
    for (const { index, item, error } of refused.filter(each => each.items === items)) {
      while (merged.length < index && answers.length > 0) merged.push(answers.pop())
      const refusal = handler.refuse(
        { ...request, [requestField]: [item] },
        errorCodes[error],
        context,
      )
      merged.push(...listOf(refusal, responseField))
    }
    complete[responseField] = merged.concat(answers.reverse())
  }
  return complete
}

function listOf(message: { readonly [name: string]: unknown }, name: string): readonly unknown[] {
  const list = message[name]
  return Array.isArray(list) ? list : []
}

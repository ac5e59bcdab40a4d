// Applies the effects that BullMQ's jobs have on their parents and children.

import { hasRoom, type Store } from '../../state/store.ts'
import { addFlow } from './adding.ts'
import { childChanged } from './children.ts'
import { type BullmqMessage, pendingOf } from './fields.ts'
import { postMessage, tellParent } from './moves.ts'
import { removeAsChildren } from './removal.ts'

/** Takes a message from an outbox. */
export function receiveMessage(store: Store, message: BullmqMessage): void {
  pendingOf(store).messages.push(message)
  applyMessages(store)
}

/** Handles a message whose queue has been deleted: the parents stop waiting for its jobs. */
export function bounceMessage(store: Store, message: BullmqMessage): void {
  if (message.is !== 'flow') return
  for (const { job, isAttached } of message.nodes) if (isAttached) tellParent(store, job, 'removed')
  applyMessages(store)
}

/** Applies the messages for this queue. Removals can cascade, so they may span commits. */
export function applyMessages(store: Store): void {
  const { messages } = pendingOf(store)
  if (messages.length === 0) return
  for (const [i, message] of messages.entries()) {
    const mayWait =
      message.is === 'removal' || (message.is === 'child' && message.change === 'cleaned')
    if (i > 0 && mayWait && !hasRoom(store)) postMessage(store, store.address.topic, message)
    else if (message.is === 'child') childChanged(store, message)
    else if (message.is === 'flow') addFlow(store, message.nodes)
    else removeAsChildren(store, message)
  }
  messages.length = 0
}

// How a private peer port refuses a caller that lacks the secret; see `private-port.ts`.

/** Marks each frame of such a port. In reply to the usual handshake, it is a refusal. */
export const privateFormat = 'private-1'

export const privateReason =
  'the broker was given no peers, so it is private to the processes that share its data ' +
  'directory. Give commands --data-directory. To let other instances join, start it with ' +
  'peers.listen and peers.secret, or with allowUnauthenticated: true'

export function isPrivateRefusal(error: unknown): boolean {
  return error instanceof Error && error.message.includes(privateReason)
}

// Releases before 0.6.0 cannot prove the secret of a private peer port. So that they can still
// share the directory, as during a reload, the port needs no secret while one of them may use it.

import type { Logger } from '@klamm/base/env'
import type { PrivatePort } from '@klamm/node/peers/private-port'

/** For a process that has shown the owner's token. Call the result when its clients close. */
export function admitOlderUser({ olderUsers }: PrivatePort, log: Logger): () => void {
  if (Atomics.add(olderUsers, 0, 1) === 0) {
    log.warn(
      'a process or command of a release before 0.6.0 uses this broker, so its port is open to ' +
        'all users of this host: upgrade that one, and then restart this process',
    )
  }
  return () => void Atomics.sub(olderUsers, 0, 1)
}

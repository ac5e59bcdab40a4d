// The session routes. Only these work without a session, and only these accept methods other than
// GET in read-only mode.

import { ApiError } from '@klamm/cluster/http/json-api'
import { Hono } from 'hono'
import { z } from 'zod'
import type { NewSession, Session, SessionRequest } from '../../api/session.ts'
import { bodyOf } from '../input.ts'
import { maxLoginBytes } from '../limits.ts'
import type { Settings } from '../options.ts'
import type { Mount, Sessions } from '../sessions.ts'
import type { User } from '../user.ts'
import { mayInjectFaults } from './faults.ts'

const request: z.ZodType<SessionRequest> = z.union(
  [
    z.strictObject({ token: z.string() }),
    z.strictObject({ username: z.string().min(1), password: z.string().min(1) }),
  ],
  { error: 'must have either a token, or a username and a password' },
)

export function sessionRoutes(settings: Settings, sessions: Sessions) {
  const isReadOnly = settings.readOnly === true
  const sessionOf = async (hasToken: boolean, user: User | undefined): Promise<Session> => {
    if (!hasToken || user === undefined) {
      return { needs: hasToken ? 'login' : 'token', user: null, isReadOnly, canInjectFaults: false }
    }
    const canInjectFaults = await mayInjectFaults(settings, user.open().context)
    return { needs: null, user: user.name, isReadOnly, canInjectFaults }
  }
  return new Hono<{ Bindings: Mount }>()
    .get('/session', async c => c.json(await sessionOf(sessions.hasToken(c), sessions.userOf(c))))
    .post('/session', async c => {
      const body = await bodyOf(c, request, maxLoginBytes)
      if ('token' in body) {
        const key = sessions.acceptToken(c, body.token)
        if (key !== undefined)
          return c.json({
            ...(await sessionOf(true, sessions.userOf(c))),
            key,
          } satisfies NewSession)
        const message = 'the token is wrong: use the one that the console printed at its last start'
        throw new ApiError('TOKEN_REQUIRED', message)
      }
      sessions.requireToken(c)
      const { user, key } = await sessions.logIn(c, body.username, body.password)
      return c.json({ ...(await sessionOf(true, user)), key } satisfies NewSession)
    })
    .delete('/session', async c => {
      await sessions.logOut(c)
      return c.json(await sessionOf(sessions.hasToken(c), sessions.userOf(c)))
    })
}

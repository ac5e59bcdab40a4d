// The session: who is using the console, and what they may do.

/**
 * The response to GET /api/v1/session, a route that requires no authentication. Until the user has
 * authenticated as `needs` specifies, all other routes respond with status 401 and the error code
 * TOKEN_REQUIRED or LOGIN_REQUIRED.
 */
export interface Session {
  /**
   * How the user must authenticate; null if no authentication is pending. `token`: open the URL
   * that the console printed, or POST the token from that URL. `login`: log in with a user name and
   * password.
   */
  readonly needs: 'token' | 'login' | null
  /** The name of the logged-in user; null if the console does not use logins. */
  readonly user: string | null
  readonly isReadOnly: boolean
  /** True on a development cluster, if the user may inject faults. */
  readonly canInjectFaults: boolean
}

/**
 * POST /api/v1/session, with a token or with a user name and password, depending on
 * `Session.needs`. Responds with a `NewSession`, and sets a cookie.
 */
export type SessionRequest =
  { readonly token: string } | { readonly username: string; readonly password: string }

export interface NewSession extends Session {
  /**
   * Every later request needs it beside the cookies, in the header Klamm-Console-Key or in the
   * `KeyParameter` of its query. It replaces the previous key.
   */
  readonly key: string
}

export type KeyParameter = 'consoleKey'

// DELETE /api/v1/session logs the user out. The response is a `Session` that describes the state
// after the logout.

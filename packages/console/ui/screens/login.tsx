// The login page. It prompts for the console's token, or for the name and password of a cluster
// user.

import { useEffect, useRef, useState } from 'preact/hooks'
import type { SessionRequest } from '../../src/api/session.ts'
import { Input } from '../components/fields.tsx'
import { ErrorNotice } from '../components/states.tsx'
import { asError, iconUrl, startSession } from '../lib/api.ts'
import { textOf } from '../lib/form-values.ts'

export function LoginScreen({ needs }: { needs: 'token' | 'login' }) {
  const [state, setState] = useState<{ isBusy: boolean; error?: Error }>({ isBusy: false })
  const element = useRef<HTMLFormElement>(null)
  useEffect(() => {
    document.title = 'Log in · Klamm'
    element.current?.querySelector('input')?.focus()
  }, [])
  const submit = (form: FormData): void => {
    const body: SessionRequest =
      needs === 'token'
        ? { token: textOf(form, 'token').trim() }
        : { username: textOf(form, 'username'), password: textOf(form, 'password') }
    setState({ isBusy: true })
    startSession(body).catch(caught => setState({ isBusy: false, error: asError(caught) }))
  }
  return (
    <main class="centered">
      <form
        ref={element}
        class="card stack"
        onSubmit={event => {
          event.preventDefault()
          if (!state.isBusy) submit(new FormData(event.currentTarget))
        }}
      >
        <h1 class="brand">
          <img src={iconUrl} alt="" width="30" height="30" />
          Klamm console
        </h1>
        {needs === 'token' ? <TokenFields /> : <LoginFields />}
        {state.error && <ErrorNotice error={state.error} />}
        <button type="submit" class="button primary" aria-disabled={state.isBusy}>
          Log in
        </button>
      </form>
    </main>
  )
}

function TokenFields() {
  return (
    <>
      <p class="muted">
        Open the link that the console printed when it started, or paste the token from that link.
      </p>
      <Input label="Token" name="token" type="password" required />
    </>
  )
}

function LoginFields() {
  return (
    <>
      <p class="muted">Log in as a user of the cluster. That user's ACLs apply in the console.</p>
      <Input label="User name" name="username" autocomplete="username" required />
      <Input
        label="Password"
        name="password"
        type="password"
        autocomplete="current-password"
        required
      />
    </>
  )
}

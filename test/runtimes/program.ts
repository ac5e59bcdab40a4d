// Runs the programs of the suite, with telemetry and update checks turned off.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { spawn } from '@klamm/base/fixture'
import { nodeClock } from '@klamm/base/node'

export const consoleToken = 'the-token-of-the-suite'

const environment = {
  NEXT_TELEMETRY_DISABLED: '1',
  DO_NOT_TRACK: '1',
  DENO_NO_UPDATE_CHECK: '1',
  NO_COLOR: '1',
  CONSOLE_TOKEN: consoleToken,
}

/** Only ends what hangs. */
const timeoutMs = 300_000

export class Program implements AsyncDisposable {
  /** Standard output and standard error. */
  output = ''
  readonly #child
  readonly #exited: Promise<unknown[]>
  #isRunning = true

  constructor(cwd: string, [command = '', ...args]: readonly string[], more = {}) {
    const env = { ...process.env, ...environment, ...more }
    // In a process group of its own, which `kill` ends as a whole.
    this.#child = spawn(command, args, { cwd, env, detached: true, timeout: timeoutMs })
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding('utf8').on('data', text => (this.output += text))
    }
    const kill = (): void => this.kill('SIGKILL')
    process.once('exit', kill)
    this.#exited = once(this.#child, 'close').finally(() => {
      this.#isRunning = false
      process.off('exit', kill)
    })
  }

  /** Resolves with the first group of the first match in the output. */
  async printed(pattern: RegExp): Promise<string> {
    for (;;) {
      const match = pattern.exec(this.output)
      if (match !== null) return match[1] ?? ''
      assert.ok(this.#isRunning, `the program exited without printing ${pattern}:\n${this.output}`)
      await nodeClock.sleep(50)
    }
  }

  /** Ends the program's input, and resolves with its output if it then exits with `status`. */
  async finish(status = 0): Promise<string> {
    this.#child.stdin.end()
    const [code, signal] = await this.#exited
    assert.equal(code, status, `the program exited with ${code ?? signal}:\n${this.output}`)
    return this.output
  }

  kill(signal: NodeJS.Signals): void {
    const { pid } = this.#child
    if (this.#isRunning && pid !== undefined) process.kill(-pid, signal)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.kill('SIGKILL')
    await this.#exited
  }
}

/** Has the service at `url` run a job, and checks its result. Resolves with the response. */
export async function order(url: string): Promise<Record<string, unknown>> {
  const response = await fetch(`${url}/orders`, { method: 'POST', body: '21' })
  const text = await response.text()
  assert.equal(response.status, 200, text)
  const reply = JSON.parse(text)
  assert.equal(reply.result, 42)
  return reply
}

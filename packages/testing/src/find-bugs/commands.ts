// `act` and `check` as shell commands, for `klamm test`.

import type { TestCluster } from '../test-cluster/test-cluster.ts'
import { withCluster } from './instance.ts'
import { type ProcessGroup, startGroup, success } from './process-group.ts'

const maxOutputLength = 3_000

export class ShellCommands implements Disposable {
  readonly #env: NodeJS.ProcessEnv
  #latest: ProcessGroup | undefined

  constructor(env: NodeJS.ProcessEnv) {
    this.#env = env
  }

  /** The result rejects with the end of the command's output, unless that exits with 0. */
  callback(command: string): (id: string, cluster: TestCluster) => Promise<void> {
    return async (id, cluster) => {
      const env = { ...withCluster(this.#env, cluster), KLAMM_RUN_ID: id }
      let output = ''
      // It still runs if it has timed out.
      this.#latest?.signal('SIGKILL')
      this.#latest = startGroup(command, { env }, text => {
        output += text
        // A part of a password would not be recognized.
        if (output.length > maxOutputLength)
          output = output.slice(-maxOutputLength).replace(/^\S*/, '')
      })
      const how = await this.#latest.ended
      if (how !== success) throw new Error(`it ${how}\n${output}`)
    }
  }

  [Symbol.dispose](): void {
    this.#latest?.signal('SIGKILL')
  }
}

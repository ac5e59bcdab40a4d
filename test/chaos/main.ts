// npm run chaos: starts command.ts, in private namespaces if the machine allows them. The command
// is imported only in the process that runs it, because loading the clients takes seconds.

import { isOwnMachine, runInOwnMachine } from './own-machine.ts'

const exitCode = isOwnMachine ? undefined : await runInOwnMachine()
if (exitCode === undefined) await import('./command.ts')
else process.exitCode = exitCode

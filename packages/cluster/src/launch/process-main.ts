// Entry point of a node's process. It enables the compile cache before it imports the broker's
// code; thread-main.ts explains why.

import { openCompileCache } from '@klamm/base/compile-cache'

openCompileCache()
void import('./run-process.ts').then(({ runProcess }) => runProcess())

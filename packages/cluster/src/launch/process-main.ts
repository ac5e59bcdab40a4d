// Entry point of a node's process; the compile cache comes first, as in thread-main.ts.

import { openCompileCache } from '@klamm/base/compile-cache'

openCompileCache()
void import('./run-process.ts').then(({ runProcess }) => runProcess())

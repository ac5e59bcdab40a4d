// Entry point of a node's worker thread. The compile cache avoids recompiling the broker in every
// thread at every start. The broker's code is imported dynamically, because a static import would
// be loaded before the cache is enabled.

import { openCompileCache } from '@klamm/base/compile-cache'

openCompileCache()
void import('./run-thread.ts')

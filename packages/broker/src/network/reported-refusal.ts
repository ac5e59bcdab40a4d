// Closes a connection for a reason that has its own, limited warning. A client that reconnects and
// repeats its request then does not fill the log file.

import { DecodeError } from '@klamm/protocol'

export class ReportedRefusal extends DecodeError {}

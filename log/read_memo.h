/* read_memo.h: the memo of a payment for downloads, by which invoices know it.  Nodes count a transfer
 * without it too. */
#ifndef DSDN_LOG_READ_MEMO_H
#define DSDN_LOG_READ_MEMO_H

#include <stdint.h>

static const uint8_t dsdn_read_memo[32] = "download";

#endif

/* matrix.h: which roles need links to which, and the score of an entry of the address book. */
#ifndef DSDN_ADAPTERS_P2P_MATRIX_H
#define DSDN_ADAPTERS_P2P_MATRIX_H

#include "adapters/p2p/book.h"

enum peer_need {
    NEED_SKIP,     /* dialled only for lack of others */
    NEED_ACCEPT,   /* a bootstrap node serves it and keeps no link */
    NEED_PEX_ONLY, /* asked for peers, and then left */
    NEED_OPTIONAL,
    NEED_REQUIRED, /* at least one link, if the log has another holder of the role */
};

enum peer_need peer_need(enum peer_role ours, enum peer_role theirs);
const char *peer_need_name(enum peer_need need); /* SKIP, ACCEPT, PEX_ONLY, OPTIONAL, REQUIRED */

int64_t peer_score(const struct book_entry *e, enum peer_need need, bool wants_capacity, uint32_t now_s);

#endif

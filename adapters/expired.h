/* expired.h: what every program says when its trusted header is too old.  No program fetches a new one from a
 * source of heights by itself, since that would trust the source. */
#ifndef DSDN_ADAPTERS_EXPIRED_H
#define DSDN_ADAPTERS_EXPIRED_H

#define EXPIRED_HEADER_COMMAND "`dsdn-replay doctor celestia:URL --genesis FILE`"
#define EXPIRED_HEADER_ADVICE                                                                                \
    "a newer one is needed (--trusted-header); " EXPIRED_HEADER_COMMAND                                      \
    " prints one from a node that you trust"

#endif

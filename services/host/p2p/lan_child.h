/* lan_child.h: runs dsdn-lan (services/lan) with an empty environment and no descriptor but a pipe, and reads its hints. */
#ifndef DSDN_SERVICES_HOST_P2P_LAN_CHILD_H
#define DSDN_SERVICES_HOST_P2P_LAN_CHILD_H

#include "adapters/p2p/lan_hint.h"
#include "log/error.h"

#include <sys/types.h>

/* Zeroed: none runs. */
struct lan_child {
    pid_t pid;
    int fd;
    struct lan_reader reader;
};

/* arguments: from the program's name on, ended by NULL.  The child ends with the calling thread.  NOT_FOUND: it is not installed; IO. */
int lan_child_start(struct lan_child *c, const char *const *arguments, struct dsdn_error *error);
/* lan_child_read passes on what has arrived, up to 4 KiB, after waiting at most wait_ms for it.  False: the child has ended. */
bool lan_child_read(struct lan_child *c, uint32_t wait_ms, void (*take)(void *self, const struct lan_hint *hint), void *self);
/* lan_child_stop gives it up to 2 seconds to remove its mapping and its announcement.  Returns the status of waitpid. */
int lan_child_stop(struct lan_child *c);

#endif

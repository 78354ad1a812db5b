/* restart.h: replaces the running program by a new start of itself. */
#ifndef DSDN_NET_RESTART_H
#define DSDN_NET_RESTART_H

/* The process keeps its id, arguments, environment and standard streams.  For all else it is like a kill.
 * Returns if it fails. */
void restart_process(void);

#endif

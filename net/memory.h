/* memory.h: tunes malloc for a process that transfers chunks.  The setting is process-wide, so only programs call this. */
#ifndef DSDN_NET_MEMORY_H
#define DSDN_NET_MEMORY_H

void dsdn_memory_tune(void);

#endif

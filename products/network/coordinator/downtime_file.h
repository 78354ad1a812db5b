/* downtime_file.h: keeps the nodes' downtime (roles/authority/downtime.h) across restarts, in the data
 * directory.  Without the file, nodes are only treated more leniently, so failures are warnings. */
#ifndef DSDN_NETWORK_COORDINATOR_DOWNTIME_FILE_H
#define DSDN_NETWORK_COORDINATOR_DOWNTIME_FILE_H

struct coordinator;

void downtime_file_read(struct coordinator *c);

/* Writes it every five minutes of the log's time while it changes. */
void downtime_file_turn(struct coordinator *c);

#endif

/* board.h: QEMU's machine type, which this code calls a board.
 *
 * QEMU deprecates a board after three years, and deletes it after six.  A snapshot needs the board on which
 * it was taken, and names it.  Fast runs have no snapshot, and take the newest. */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_BOARD_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_BOARD_H

#include "log/base.h"
#include "log/error.h"

#define DSDN_BOARD_NEWEST "pc"

enum { DSDN_BOARD_CAP = 24 };

/* dsdn_board_of_snapshot reads the name from the start of a machine's snapshot.  FORMAT: it has none. */
int dsdn_board_of_snapshot(struct dsdn_view snapshot, char board[DSDN_BOARD_CAP], struct dsdn_error *error);

/* dsdn_board_pick takes the output of `qemu -M help`, and picks the board for a new machine: the oldest from
 * 7.2 on that is not deprecated, which the most hosts have. */
int dsdn_board_pick(struct dsdn_view listing, char board[DSDN_BOARD_CAP], struct dsdn_error *error);

/* dsdn_board_for_snapshot does so for the QEMU at this path. */
int dsdn_board_for_snapshot(const char *qemu, char board[DSDN_BOARD_CAP], struct dsdn_error *error);

#endif

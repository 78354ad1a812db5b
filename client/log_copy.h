/* log_copy.h: the copies of the log in a user's home: "follow", "follow-2", ..., one for each command that is running.
 *
 * A command whose copy is missing or behind replaces it with a duplicate of the most advanced one, instead of downloading the
 * same heights again.  The owner of a copy changes it only between client_log_copy_enter and client_log_copy_leave, so a duplicate made
 * outside of these is what a killed process would have left.  All locks are byte ranges of HOME/follow.lock. */
#ifndef DSDN_CLIENT_LOG_COPY_H
#define DSDN_CLIENT_LOG_COPY_H

#include "log/base.h"
#include "log/error.h"

enum { LOG_COPIES = 8, LOG_COPY_PATH = 4096 };

struct log_copy {
    char home[LOG_COPY_PATH - 64], dir[LOG_COPY_PATH];
    int locks;  /* descriptor; -1: none */
    int number; /* from 0 */
};

/* client_log_copy_claim takes copy `number` for this process and enters it.  LOCKED: another command has it. */
int client_log_copy_claim(struct log_copy *c, const char *home, int number, struct dsdn_error *error);
/* client_log_copy_release may follow a failed claim too. */
void client_log_copy_release(struct log_copy *c);

/* client_log_copy_refresh waits while another command is catching up and making progress, then duplicates the most advanced copy
 * if that is worth it.  A failure leaves the copy as it was.  Others wait for this command until client_log_copy_caught_up. */
void client_log_copy_refresh(struct log_copy *c, const uint8_t genesis[32], bool (*cancelled)(void *self), void *self);
void client_log_copy_caught_up(const struct log_copy *c);

/* client_log_copy_enter returns false when the copy is being duplicated and `wait` is false. */
bool client_log_copy_enter(const struct log_copy *c, bool wait);
void client_log_copy_leave(const struct log_copy *c);

#endif

/* change_message.h: what GET /changes says about a batch (docs/reference/ledger-api.md).
 *
 * A message is made once, with all events and changes.  A listener gets an excerpt: pieces of that text. */
#ifndef DSDN_LEDGER_SERVICE_CHANGE_MESSAGE_H
#define DSDN_LEDGER_SERVICE_CHANGE_MESSAGE_H

#include "products/ledger/service/change_files.h"
#include "statemachine/engine.h"
#include "views/lists/selection.h"

/* Writes the members that follow change_message_begin, for the batch that was just applied. */
int change_message_write(struct dsdn_text *t, struct dsdn_buffer *index, const struct dsdn_engine *e,
                         const struct dsdn_prepared *batch, struct dsdn_error *error);

/* Appends a struct dsdn_view for each piece of what a batch means for a selection.  They point into the file.
 * NOT_FOUND: see change_index_select. */
int change_message_excerpt(const struct change_file *file, const struct selection *s,
                           struct dsdn_buffer *pieces, struct dsdn_error *error);
/* The same for only the array of that selection's changes. */
int change_message_selected(const struct change_file *file, const struct selection *s,
                            struct dsdn_buffer *pieces, struct dsdn_error *error);
/* The same for the message without its end, so that members can follow.  Unless it is whole, its events and
 * changes are empty. */
int change_message_unclosed(const struct change_file *file, bool whole, struct dsdn_buffer *pieces,
                            struct dsdn_error *error);

#endif

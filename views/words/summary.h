/* summary.h: one plain sentence for each event, such as "Sent 5 NUSA to dsdn1…".  The wording is in summaries.def. */
#ifndef DSDN_VIEWS_WORDS_SUMMARY_H
#define DSDN_VIEWS_WORDS_SUMMARY_H

#include "statemachine/catalogue.h"
#include "views/event.h"

struct summary_context {
    const struct dsdn_state *state; /* for the names of nodes and validators, and the IDs of files */
    const uint8_t *subject;         /* the key whose history is shown, or NULL */
    uint64_t reward;                /* of the receipt that the event claims; 0 if it is not known */
};

/* summary_write writes the member "summary": the parts of the sentence, each with its `text`.  A part that names something also has
 * `kind` and `id`, and perhaps a `name`.  Names and the parts of kind "quote" are users' text. */
void summary_write(struct dsdn_text *t, const struct shown *e, const struct summary_context *context);

#endif

/* What an upload says to people. */
#include "products/storage/files/upload.h"

#include <stdio.h>

/* The longest is "node " and 16 digits. */
static const char *who(const struct dsdn_upload_status *s, dsdn_upload_words *in, char out[32])
{
    char id[17];
    dsdn_hex_encode(s->node, 8, id);
    snprintf(out, 32, "node %s", id);
    return s->awaits ? out : in("a node");
}

static const char *english(const char *text)
{
    return text;
}

void dsdn_upload_say(const struct dsdn_upload_status *s, dsdn_upload_words *in, char *out, size_t cap)
{
    if (!in) in = english;
    char node[32];
    if (s->phase == DSDN_UPLOAD_STORED)
        snprintf(out, cap, "%s", in("stored"));
    else if (s->away)
        snprintf(out, cap, in("sent %u of %u chunks; no node assigned to the others responds"), s->sent, s->chunks);
    else if (s->full)
        snprintf(out, cap, in("sent %u of %u chunks; no node assigned to the others has free space"), s->sent, s->chunks);
    else if (s->phase == DSDN_UPLOAD_READING || !s->asked)
        snprintf(out, cap, in("read %llu of %llu bytes"), (unsigned long long)s->read,
                 (unsigned long long)s->size);
    else if (s->declared < s->chunks && s->phase == DSDN_UPLOAD_WAITING)
        snprintf(out, cap, in("sent; waiting for the log to record the chunks (%u of %u left)"), s->chunks - s->declared,
                 s->chunks);
    else if (s->coded && s->silent)
        snprintf(out, cap, in("stored %u of %u pieces, waiting for %s, which does not respond"), s->stored, s->chunks, who(s, in, node));
    else if (s->coded)
        snprintf(out, cap, in("stored %u of %u pieces, waiting for %s"), s->stored, s->chunks, who(s, in, node));
    else if (s->phase == DSDN_UPLOAD_SENDING && s->planned)
        snprintf(out, cap, in("sent %u of %u chunks, next to %s"), s->sent, s->chunks, who(s, in, node));
    else if (s->planned >= s->rf && s->silent && s->lapse_min)
        snprintf(out, cap, in("stored %u of %u; %s does not respond, and its copy will be reassigned in %u min, even if this command exits"),
                 s->live, s->rf, who(s, in, node), s->lapse_min);
    else if (s->planned >= s->rf && s->silent)
        snprintf(out, cap, in("stored %u of %u, waiting for %s, which does not respond"), s->live, s->rf, who(s, in, node));
    else if (s->planned >= s->rf)
        snprintf(out, cap, in("stored %u of %u, waiting for %s to finish its copy"), s->live, s->rf, who(s, in, node));
    else
        snprintf(out, cap, in("stored %u of %u, waiting for a node in any zone"), s->live, s->rf);
}

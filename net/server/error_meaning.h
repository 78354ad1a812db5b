/* error_meaning.h: lets a server add to each of its errors what the code means, in English and Indonesian. */
#ifndef DSDN_NET_SERVER_ERROR_MEANING_H
#define DSDN_NET_SERVER_ERROR_MEANING_H

struct dsdn_server;

struct dsdn_error_meaning {
    const char *en, *id;
};
typedef struct dsdn_error_meaning dsdn_error_meaning_fn(unsigned status, const char *code);

/* From now on, dsdn_answer_error and the server's own refusals also have `message_en` and `message_id`. */
void dsdn_server_explain_errors(struct dsdn_server *server, dsdn_error_meaning_fn *meaning);

#endif

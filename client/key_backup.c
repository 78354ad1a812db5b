#include "client/key_backup.h"

#include "log/ssh_agent.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

void client_key_backup_advise(const struct dsdn_options *client)
{
    const struct {
        const char *(*words)(const char *english);
    } language = {client->translate};
    char in_home[AGENT_PATH_LEN];
    if (client_path(client->home, "key", in_home, NULL)) return;
    client_notice(client, DSDN_NOTICE_WARNING,
                  TR(&language, "your key %s needs a backup, because files and tokens are lost with it: run `dsdn keys share -o FILE`, and keep the shares in different places"),
                  client->key_file ? client->key_file : in_home);
}

static int mark_path(const char *home, const uint8_t public_key[32], char path[AGENT_PATH_LEN])
{
    enum { PREFIX_BYTES = 8 };
    char hex[2 * PREFIX_BYTES + 1], name[64];
    dsdn_hex_encode(public_key, PREFIX_BYTES, hex);
    (void)snprintf(name, sizeof name, "reminded-%s", hex);
    return client_path(home, name, path, NULL);
}

bool client_key_backup_is_noted(const char *home, const uint8_t public_key[32])
{
    char path[AGENT_PATH_LEN];
    return !mark_path(home, public_key, path) && access(path, F_OK) == 0;
}

/* The mark is not synced: if it is lost, the reminder comes once more. */
bool client_key_backup_note(const char *home, const uint8_t public_key[32])
{
    char path[AGENT_PATH_LEN];
    if (mark_path(home, public_key, path)) return true;
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return errno != EEXIST;
    close(fd);
    return true;
}

void client_key_backup_remind(const struct dsdn *client)
{
    bool can_be_split = !dsdn_agent_socket_of(&client->key);
    if (can_be_split && client_key_backup_note(client->options.home, client->key.public_key))
        client_key_backup_advise(&client->options);
}

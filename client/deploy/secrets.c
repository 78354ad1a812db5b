/* secrets.c: keys and passwords.  Those of other tools are sought only under their usual names, so a page may
 * show a key. */
#include "client/deploy/project.h"

#include "client/deploy/layout.h"
#include "sinks/files/secrets.h"

#include <fnmatch.h>
#include <unistd.h>

enum { SCAN_BYTES = 64 << 10 };
#define PEM_KEY "PRIVATE KEY-----"
#define JWK_KEY "\"qi\"" /* a member of a private RSA key, such as an Arweave wallet */

static const struct secret {
    const char *name;
    const char *mark; /* in its content; "": any */
    bool is_certain;  /* --force does not publish it */
} secrets[] = {{"id_*", PEM_KEY, true},
               {"*.pem", PEM_KEY, true},
               {"*.key", PEM_KEY, true},
               {"*[-_]key", PEM_KEY, false},
               {"*_rsa", PEM_KEY, false},
               {"*_ed25519", PEM_KEY, false},
               {"*.p8", PEM_KEY, false},
               {"*.pem[.~]*", PEM_KEY, false},
               {"*.key[.~]*", PEM_KEY, false},
               {"*_ecdsa", PEM_KEY, false},
               {"*.ovpn", PEM_KEY, false},
               {"*.asc", "PGP PRIVATE KEY BLOCK", false},
               {"client_secret*.json", "\"client_secret\"", false},
               {"credentials.json", "\"client_secret\"", false},
               {"secrets.y*ml", ":", false},
               {"secrets.toml", "=", false},
               {"*.jks", "", false},
               {"*.keystore", "", false},
               {"*.json", "\"private_key\": \"-----BEGIN", false},
               {"*.json", "\"private_key\":\"-----BEGIN", false},
               {"*wallet*.json", JWK_KEY, false},
               {"arweave*.json", JWK_KEY, false},
               {"*.jwk", JWK_KEY, false},
               {"*.env", "=", false},
               {"*.p12", "", false},
               {"*.pfx", "", false},
               {"*.ppk", "", false},
               {"*.kdbx", "", false},
               {"*.tfstate*", "", false},
               {"credentials", "aws_secret_access_key", false},
               {"wp-config.php*", "DB_PASSWORD", false}};

static int find_mark(struct project *p, const struct source *source, const char *mark, bool *found,
                     struct dsdn_error *error)
{
    uint8_t piece[SCAN_BYTES];
    int fd, rc = sources_open(&p->sources, source, &fd, error);
    if (rc) return rc;
    /* The pieces overlap, so that one of them has the whole mark. */
    for (uint64_t at = 0; at < source->size && !rc && !*found; at += sizeof piece - strlen(mark)) {
        size_t len = source->size - at < sizeof piece ? (size_t)(source->size - at) : sizeof piece;
        rc = dsdn_io_read_at(&dsdn_io_system, fd, piece, len, at, source->real, error);
        *found = !rc && memmem(piece, len, mark, strlen(mark));
    }
    close(fd);
    return rc;
}

static int refuse_own_key(struct project *p, const struct source *source, struct dsdn_error *error)
{
    if (!dsdn_secret_fits(source->size)) return DSDN_OK;
    int fd, rc = sources_open(&p->sources, source, &fd, error);
    if (rc) return rc;
    bool found = dsdn_secret_in_file(fd, source->real);
    close(fd);
    return found ? dsdn_secret_refuse(source->name, error) : DSDN_OK;
}

int project_refuse_secret(struct project *p, const struct source *source, struct dsdn_error *error)
{
    int rc = refuse_own_key(p, source, error);
    if (rc) return rc;
    for (const struct secret *s = secrets; s < secrets + sizeof secrets / sizeof *secrets; s++) {
        if (fnmatch(s->name, layout_last_part(source->name), 0) &&
            fnmatch(s->name, layout_last_part(source->real), 0))
            continue;
        bool found = false;
        rc = find_mark(p, source, s->mark, &found, error);
        if (rc) return rc;
        if (!found) continue;
        if (!s->is_certain)
            return project_object(p, source->name,
                                  "it seems to hold keys or passwords; list it in " EXCLUSIONS_FILE,
                                  error);
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "%.200s has a private key; move it out of the project, or list it in " EXCLUSIONS_FILE,
            source->name);
    }
    return DSDN_OK;
}

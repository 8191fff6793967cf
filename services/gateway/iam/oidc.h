/*
 * iam/oidc.h - the decisions of OpenID Connect's authorization code flow (OpenID Connect Core 1.0, section 3.1),
 * with PKCE (RFC 7636). A core. Every failure has a sentence for the person who logs in.
 *
 *     PROVIDER  {"issuer", "client_id", "client_secret", "base_url", "ca_certs", "scopes", "user_claim",
 *                "groups_claim", "groups": {THEIR_GROUP: OUR_GROUP}, "description", "proxy",
 *                "emails": "verified" (a missing email_verified refuses too) or "trusted" (it is not checked)}
 *     FLOW      {"provider", "state", "nonce", "verifier", "redirect_uri", "target", "expires"}
 *
 * A flow lives in a sealed cookie, so any gateway can finish it.
 */
#ifndef PK_IAM_OIDC_H
#define PK_IAM_OIDC_H

#include "iam/directory.h"

#define OIDC_SHOW_TOKEN    "dcos:authenticationresponse:html" /* the target of a command line */
#define OIDC_CALLBACK_PATH "/acs/api/v1/auth/oidc/callback"
#define OIDC_SKEW_S        60
#define SUBJECT_BYTES_MAX  255

PK_CHECKED int oidc_check_provider(const json_t *provider, struct pk_err *err);
char *oidc_discovery_url(const json_t *provider); /* returns owned */
/* Checks that the discovery document is the issuer's own, and that its endpoints are usable. */
PK_CHECKED int oidc_check_discovery(const json_t *provider, const json_t *discovery,
				    struct pk_err *err);

/* Returns the owned address to which the browser is sent. */
char *oidc_authorization_url(const json_t *provider, const json_t *discovery, const json_t *flow,
			     const char *challenge);
/* Appends the form for the token endpoint. Returns the owned value of Authorization, or NULL if none is needed. */
char *oidc_token_request(const json_t *provider, const json_t *discovery, const json_t *flow,
			 const char *code, struct pk_buf *form);
/* Returns whether a JSON Web Key may have signed a token with this header. */
bool oidc_key_fits(const json_t *jwk, const json_t *header);
/* Checks the claims of an ID token whose signature is good. */
PK_CHECKED int oidc_check_claims(const json_t *provider, const json_t *flow, const json_t *claims,
				 int64_t now_s, struct pk_err *err);
/* Returns whether the name or the groups must be fetched from the userinfo endpoint. */
bool oidc_lacks_claims(const json_t *provider, const json_t *claims);
/* Returns whether the login must fail if that endpoint does. */
bool oidc_needs_userinfo(const json_t *directory, const char *provider_id, const json_t *claims);
/* Returns whether groups are mapped and the claims have none of them, and then appends the reason as a sentence. */
bool oidc_explain_groups(const json_t *provider, const json_t *claims, struct pk_buf *out);
/* Returns the name of the user who is bound to the subject, borrowed; or NULL. */
const char *oidc_user_of_subject(const json_t *directory, const char *provider_id,
				 const char *subject);
/* Adds what the userinfo endpoint says to the claims. It must speak of the same subject. */
PK_CHECKED int oidc_merge_userinfo(json_t *claims, json_t *userinfo, struct pk_err *err);

/*
 * Creates or updates the user of these claims in the draft, and fills id->user. A new user must be in a mapped group.
 * Returns 1 if the draft has changed, 0 if not, or PK_EAUTH.
 */
PK_CHECKED int oidc_admit(json_t *draft, const char *provider_id, const json_t *claims,
			  struct auth_identity *id, struct pk_err *err);

#endif

// When a certificate is valid. admin/self_test_report.ts decides by this when it needs care.

/** The times are in ms since 1970. */
export interface CertificateLife {
  readonly beginsAt: number;
  readonly endsAt: number;
  /** It is that of an intermediate authority. */
  readonly isIssuer: boolean;
}

package bugreport

import "testing"

func TestKMSKeyIsLeftOut(t *testing.T) {
	got := withoutSecrets(`kms_key_id = "arn:aws:kms:eu-west-1:111122223333:key/1234"`)
	if want := `kms_key_id = "left_out"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

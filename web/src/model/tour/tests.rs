use super::EntryPoint;

#[test]
fn every_step_is_a_sentence_that_is_read_at_a_glance() {
    for step in [EntryPoint::Events, EntryPoint::Leader, EntryPoint::Designs]
        .iter()
        .flat_map(|entry_point| entry_point.steps())
    {
        assert!(step.ends_with('.') && step.len() < 100, "{step}");
    }
}
